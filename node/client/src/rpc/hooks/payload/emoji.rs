//! Slack's names of emoji. Most are GitHub's short names, which this chat uses too, or Unicode's names.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use emojis::Emoji;

static BY_UNICODE_NAME: LazyLock<BTreeMap<String, &'static Emoji>> =
    LazyLock::new(|| emojis::iter().map(|emoji| (emoji.name().replace([' ', '-'], "_"), emoji)).collect());

pub(super) fn named(name: &str) -> Option<&'static Emoji> {
    if let Some(emoji) = emojis::get_by_shortcode(name) {
        return Some(emoji);
    }
    if let Some(country) = name.strip_prefix("flag-") {
        return flag(country);
    }
    let name = name.replace('-', "_");
    BY_UNICODE_NAME.get(&name).copied().or_else(|| emojis::get_by_shortcode(github_name(&name)))
}

/// A flag is the country's code, written in Unicode's regional indicator letters.
fn flag(country: &str) -> Option<&'static Emoji> {
    let indicator = |letter: char| ('a'..='z').zip('🇦'..='🇿').find(|pair| pair.0 == letter).map(|pair| pair.1);
    let indicators: Option<String> = country.chars().map(indicator).collect();
    emojis::get(&indicators?)
}

fn github_name(name: &str) -> &str {
    match name {
        "airplane_arriving" => "flight_arrival",
        "black_circle_for_record" => "record_button",
        "black_square_for_stop" => "stop_button",
        "double_vertical_bar" => "pause_button",
        "face_palm" => "facepalm",
        "first_place_medal" => "1st_place_medal",
        "hugging_face" => "hugs",
        "ladybug" => "lady_beetle",
        "lightning" => "cloud_with_lightning",
        "mostly_sunny" => "sun_behind_small_cloud",
        "octagonal_sign" => "stop_sign",
        "rain_cloud" => "cloud_with_rain",
        "scales" => "balance_scale",
        "second_place_medal" => "2nd_place_medal",
        "shopping_trolley" => "shopping_cart",
        "simple_smile" => "slightly_smiling_face",
        "sleuth_or_spy" => "detective",
        "spiral_calendar_pad" => "spiral_calendar",
        "spiral_note_pad" => "spiral_notepad",
        "the_horns" => "metal",
        "third_place_medal" => "3rd_place_medal",
        "thunder_cloud_and_rain" => "cloud_with_lightning_and_rain",
        "white_frowning_face" => "frowning_face",
        // Many names only have one more word, as `large_green_circle` and `robot_face` do.
        _ => {
            let without_prefix =
                ["large_", "lower_left_", "waving_"].into_iter().find_map(|word| name.strip_prefix(word));
            let without_suffix = ["_face", "_sign"].into_iter().find_map(|word| name.strip_suffix(word));
            without_prefix.or(without_suffix).unwrap_or(name)
        }
    }
}
