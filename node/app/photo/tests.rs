use proptest::prelude::*;

use super::*;

const LATITUDE: u32 = 0x4c41_5449;
const PIXELS: &[u8] = b"\xff\xda\x00\x02pixels\xff\x00\xff\xd9";

fn segment(body: &[u8]) -> Vec<u8> {
    [&[0xff, 0xe1][..], &u16::try_from(body.len() + 2).unwrap().to_be_bytes(), body].concat()
}

fn jpeg(body: &[u8]) -> Vec<u8> {
    [&[0xff, 0xd8][..], &segment(body), PIXELS].concat()
}

/// Exif with an orientation, a rating, and between them GPS if there is a latitude.
fn exif(is_big_endian: bool, latitude: Option<u32>) -> Vec<u8> {
    let short = |n: u16| if is_big_endian { n.to_be_bytes() } else { n.to_le_bytes() }.to_vec();
    let long = |n: u32| if is_big_endian { n.to_be_bytes() } else { n.to_le_bytes() }.to_vec();
    let entry = |tag, kind, count, value: Vec<u8>| [short(tag), short(kind), long(count), value].concat();
    let small = |tag, value| entry(tag, 3, 1, [short(value), short(0)].concat());
    let order = if is_big_endian { b"Exif\0\0MM" } else { b"Exif\0\0II" };
    let mut parts = vec![order.to_vec(), short(42), long(8), short(2 + u16::from(latitude.is_some())), small(0x112, 6)];
    parts.extend(latitude.map(|_| entry(0x8825, 4, 1, long(50))));
    parts.extend([small(0x9000, 5), long(0)]);
    if let Some(latitude) = latitude {
        parts.extend([short(1), entry(2, 5, 3, long(68)), long(0)]);
        parts.extend([latitude, 1, 0, 1, 0, 1].map(long));
    }
    let mut exif = parts.concat();
    exif.resize(98, 0);
    exif
}

fn xmp(xml: &str) -> Vec<u8> {
    jpeg(format!("http://ns.adobe.com/xap/1.0/\0{xml}").as_bytes())
}

fn filtered(bytes: &[u8]) -> (bool, Vec<u8>) {
    let mut copy = Vec::new();
    (copy_without_position(bytes, &mut copy).unwrap(), copy)
}

#[test]
fn exif_loses_its_position_and_keeps_the_rest() {
    for order in [false, true] {
        assert_eq!(filtered(&jpeg(&exif(order, Some(LATITUDE)))), (true, jpeg(&exif(order, None))));
    }
}

#[test]
fn files_without_a_position_stay_as_they_are() {
    let archive = [b"tar", &jpeg(&exif(true, Some(LATITUDE)))[..]].concat();
    let no_fix = [jpeg(&exif(true, Some(0))), xmp("<a exif:GPSVersionID='2.2' exif:GPSLatitude='0,0N'/>")];
    for bytes in [Vec::new(), jpeg(&exif(true, None)), archive].into_iter().chain(no_fix) {
        assert_eq!(filtered(&bytes), (false, bytes));
    }
}

#[test]
fn xmp_loses_its_position_and_keeps_the_rest() {
    for gps in [
        r#"exif:GPSLatitude="48,8.2N" exif:GPSAltitude = '519/1'"#,
        r#"drone-dji:GpsLongtitude="+11.57""#,
        "<exif:GPSLongitude>11,34.5E</exif:GPSLongitude> <exif:GPSSpeed/>",
    ] {
        let around = |middle: &str| xmp(&format!("<a tiff:Orientation='6' {middle} <b>exif:GPS 1</b>"));
        assert_eq!(filtered(&around(gps)), (true, around(&" ".repeat(gps.len()))));
    }
}

#[test]
fn thumbnail_loses_its_position() {
    let with = |latitude| jpeg(&[exif(true, None), jpeg(&exif(false, latitude))].concat());
    assert_eq!(filtered(&with(Some(LATITUDE))), (true, with(None)));
}

#[test]
fn appended_video_loses_its_position() {
    let with = |location: &[u8]| [&jpeg(&exif(true, None)), &b"\0\0\0\x17"[..], location, b"rest"].concat();
    let free = [&b"free"[..], &[0; 15]].concat();
    assert_eq!(filtered(&with(b"\xa9xyz\0\x0b\x15\xc7+48.1+11.5/")), (true, with(&free)));
}

#[test]
fn appended_image_loses_its_position_wherever_the_parts_end() {
    for gap in (SEGMENT - 250..SEGMENT).step_by(7).flat_map(|gap| [gap, gap + SEGMENT]) {
        let with = |latitude| [jpeg(&exif(true, None)), vec![7; gap], jpeg(&exif(false, latitude)), vec![7; gap]];
        let (mut filter, mut copy) = (PositionFilter::default(), Vec::new());
        for part in with(Some(LATITUDE)).concat().chunks(50) {
            copy.extend(filter.push(part));
            assert!(filter.held.len() < 2 * SEGMENT);
        }
        copy.extend(filter.finish());
        assert!(copy == with(None).concat(), "after {gap} bytes");
    }
}

proptest! {
    #[test]
    fn damaged_metadata_keeps_its_length(damage in prop::collection::vec((3..200_usize, any::<u8>()), 0..6), cut in 0..200_usize) {
        let mut bytes = [jpeg(&exif(true, Some(LATITUDE))), xmp("<a:GPSLatitude>1</a:GPSLatitude> a:gps='1'")].concat();
        damage.into_iter().for_each(|(at, byte)| bytes[at] = byte);
        prop_assert_eq!(filtered(&bytes[..cut]).1.len(), cut);
    }
}
