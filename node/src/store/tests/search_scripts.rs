//! Search in every script, with phrases and filters.

use distchat_crdt::Content;
use proptest::prelude::*;

use super::{
    search::{find, said, text},
    *,
};
use crate::model::search::Query;

#[tokio::test]
async fn queries_find_what_people_mean() {
    let store = Store::open_waiting(None);
    let cases: &[(&str, &[&str], &[&str])] = &[
        (
            "明日は東京で会議があります",
            &["東京", "京", "す", "会議があります", "東京 明日"],
            &["京都", "京東", "会議か"],
        ),
        ("我们明天在北京开会", &["北京", "在北京开", "我 开会"], &["北京会"]),
        ("ไปกินข้าวกันไหม", &["ข้าว", "กิน", "ไหม"], &["ขาว"]),
        ("내일 서울에서 만나요", &["서울 만나"], &["서우"]),
        ("iPhone15を買った3月", &["iphone15", "買った", "3月"], &["4月"]),
        ("ﾊﾟｿｺﾝ ＡＢＣ", &["パソコン", "abc"], &["ハソコン"]),
        ("🤔maybe", &["maybe", "🤔"], &["🥳"]),
        ("great🥳 party", &["great party", "🥳"], &["party🥳"]),
        ("👍🏽 ❤️ 🇩🇪🇸🇪", &["👍", "❤", "🇸🇪"], &["🇪🇸"]),
        ("Καλημέρα ΚΌΣΜΟΣ", &["καλημερα", "κοσμος"], &[]),
        ("Łódź Øresund Đà Straße İzmir", &["lodz", "oresund", "da strasse", "izmir"], &[]),
        ("ёлка", &["ЕЛКА"], &[]),
        ("काल किताब", &["काल", "किताब"], &["कल", "कताब"]),
        ("می\u{200c}روم مُحَمَّد", &["میروم", "می\u{200c}روم", "محمد"], &[]),
        ("come for coffee", &["c"], &["C++", "C#"]),
        ("we use C++ here", &["C++", "c here"], &["C#"]),
        ("the red apple", &["\"red apple\"", "“the red” app"], &["\"apple red\"", "\"red app\"", "\"the apple\""]),
    ];
    for (number, (line, ..)) in (10..).zip(cases) {
        save(&store, store.room(&name("r")).await.unwrap(), vec![text(0, number, line)]).await.unwrap();
    }
    for (line, finding, missing) in cases {
        for words in finding.iter().chain(*missing) {
            let found = find(&store, words, 99).await.hits.iter().any(|hit| hit.message.body == line.as_bytes());
            assert_eq!(found, finding.contains(words), "{words} in {line}");
        }
    }
    store.close().await;
}

#[tokio::test]
async fn filters_select_rooms_authors_and_times() {
    let store = Store::open_waiting(None);
    let one = store.room(&name("one")).await.unwrap();
    let two = store.room(&name("two")).await.unwrap();
    let at = |millis| Timestamp::from_millis(millis).0;
    save(&store, one, vec![said(0, 1, Content::Nick("Zoë")), text(0, at(10), "word"), text(1, at(20), "word")])
        .await
        .unwrap();
    save(&store, two, vec![text(0, at(30), "word"), text(1, at(40), "other")]).await.unwrap();
    let word = || Query::new("word");
    for (query, expect) in [
        (Query { rooms: vec![name("one")], ..word() }, &[20, 10][..]),
        (Query { rooms: vec![name("one"), name("two")], ..word() }, &[30, 20, 10]),
        (Query { rooms: vec![name("none")], ..word() }, &[]),
        (Query { author: Some("zoe".into()), ..word() }, &[30, 10]),
        (Query { author: Some("zoe".into()), ..Query::default() }, &[30, 10]),
        (Query { author: Some("nobody".into()), ..word() }, &[]),
        (Query { author: Some("zoe".into()), rooms: vec![name("two")], ..word() }, &[30]),
        (Query { since_ms: Some(20), until_ms: Some(30), ..word() }, &[20]),
        (Query { since_ms: Some(21), ..Query::default() }, &[40, 30]),
    ] {
        let found = store.find(ParsedQuery::new(&query).unwrap(), 9).await.unwrap();
        let times: Vec<u64> = found.hits.iter().map(|hit| hit.message.key.time.millis()).collect();
        assert_eq!(times, expect, "{query:?}");
    }
    store.close().await;
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn every_word_of_a_message_finds_it(
        lines in prop::collection::vec(
            prop::collection::vec(prop_oneof![r"\PC{1,8}", r"[\p{Han}\p{Thai}\p{Latin}\p{Mn}\p{So}]{1,8}"], 1..6),
            1..10,
        ),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            let store = Store::open_waiting(None);
            let messages: Vec<Message> = lines.iter().zip(10..).map(|(words, time)| text(0, time, &words.join(" "))).collect();
            save(&store, store.room(&name("r")).await.unwrap(), messages.clone()).await.unwrap();
            for (words, message) in lines.iter().zip(&messages) {
                for word in words {
                    let Ok(question) = ParsedQuery::parse(word) else {
                        prop_assert!(!word.contains(|c: char| c.is_lowercase() && c.to_uppercase().ne([c])), "{word:?}");
                        continue;
                    };
                    let found = store.find(question, 99).await.unwrap();
                    prop_assert!(found.hits.iter().any(|hit| hit.message.key == message.key()), "{word:?}");
                }
            }
            store.close().await;
            Ok(())
        })?;
    }
}
