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
    let (findings, copy) = in_parts(bytes, 100_000);
    (findings.has_position, copy)
}

fn in_parts(bytes: &[u8], length: usize) -> (Findings, Vec<u8>) {
    let mut filter = PositionFilter::default();
    let mut copy = Vec::new();
    for part in bytes.chunks(length) {
        copy.extend(filter.push(part));
        assert!(filter.held.len() < 2 * WINDOW);
    }
    copy.extend(filter.finish());
    (filter.findings, copy)
}

fn boxed(kind: &[u8; 4], body: &[u8]) -> Vec<u8> {
    [&u32::try_from(body.len() + 8).unwrap().to_be_bytes(), kind, body].concat()
}

/// A video whose metadata comes last, and whose frames look like it.
fn movie(frames: usize, metadata: &[u8]) -> Vec<u8> {
    let frames = [vec![7; frames], boxed(b"loci", b"\0\0\0\0place")].concat();
    [boxed(b"ftyp", b"isom"), boxed(b"mdat", &frames), boxed(b"moov", &boxed(b"udta", metadata))].concat()
}

fn png(kind: &[u8; 4], data: &[u8]) -> Vec<u8> {
    let chunk = |kind: &[u8; 4], data: &[u8]| {
        let crc = crc32(&[kind, data].concat());
        [&u32::try_from(data.len()).unwrap().to_be_bytes(), kind, data, &crc.to_be_bytes()].concat()
    };
    [png::SIGNATURE, &chunk(b"IDAT", b"pixels"), &chunk(kind, data), &chunk(b"IEND", b"")].concat()
}

/// The same Exif in a PNG, a WebP and a HEIC.
fn images(latitude: Option<u32>) -> [Vec<u8>; 3] {
    let exif = exif(true, latitude);
    let heic = [boxed(b"ftyp", b"heic\0\0\0\0mif1"), boxed(b"mdat", &[b"\0\0\0\x06", &exif[..], b"pixels"].concat())];
    [png(b"eXIf", &exif[6..]), [b"RIFF\x68\0\0\0WEBPEXIF\x5c\0\0\0", &exif[6..]].concat(), heic.concat()]
}

fn matroska(value: &[u8; 11]) -> Vec<u8> {
    let tag = [&b"\x73\x73\x9c\x67\xc8\x99\x45\xa3\x88LOCATION\x44\x87\x8b"[..], value].concat();
    let start = b"\x1a\x45\xdf\xa3\x80\x1f\x43\xb6\x75\x83\xe7\x81\0\x12\x54\xc3\x67\xa5\xbf\x84";
    [&start[..], &crc32(&tag).to_le_bytes(), &tag].concat()
}

#[test]
fn png_webp_and_heic_lose_their_position() {
    for (with, without) in images(Some(LATITUDE)).into_iter().zip(images(None)) {
        assert_eq!(filtered(&with), (true, without.clone()));
        assert_eq!(filtered(&without), (false, without));
    }
}

#[test]
fn png_loses_the_texts_that_have_a_position() {
    let deflated = |start: &str, text: &str| {
        let mut data = start.as_bytes().to_vec();
        flate2::read::ZlibEncoder::new(text.as_bytes(), flate2::Compression::best()).read_to_end(&mut data).unwrap();
        data
    };
    let profile = |latitude| {
        let digits = data_encoding::HEXLOWER.encode(&exif(false, latitude));
        deflated("Raw profile type exif\0\0", &format!("\nexif\n 98\n{}\n{}\n", &digits[..72], &digits[72..]))
    };
    let xml = format!("<rdf:RDF exif:GPSLatitude='48,8N'>{:200}</rdf:RDF>", "");
    for (kind, data) in [
        (b"tEXt", b"exif:GPSLatitude\x0048/1".to_vec()),
        (b"zTXt", profile(Some(LATITUDE))),
        (b"iTXt", deflated("XML:com.adobe.xmp\0\x01\0\0\0", &xml)),
    ] {
        assert_eq!(filtered(&png(kind, &data)), (true, png(b"frEe", &vec![0; data.len()])));
    }
    assert_eq!(filtered(&png(b"zTXt", &profile(None))), (false, png(b"zTXt", &profile(None))));
}

#[test]
fn videos_lose_their_position_and_keep_their_frames() {
    let value = |text: &[u8]| boxed(b"data", &[b"\0\0\0\x01\0\0\0\0", text].concat());
    for (with, without) in [
        (boxed(b"\xa9xyz", b"\0\x0b\x15\xc7+48.1+11.5/"), boxed(b"free", &[0; 15])),
        (boxed(b"loci", b"\0\0\0\0place"), boxed(b"free", &[0; 9])),
        (value(b"-48.1+011.5+519.0/"), value(&[0; 18])),
        (value(b"+49-89-1234"), value(b"+49-89-1234")),
        (value(b"+1-555.123.4567"), value(b"+1-555.123.4567")),
    ] {
        let has_position = with != without;
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(filtered(&movie(3 * WINDOW, &with)) == (has_position, movie(3 * WINDOW, &without)), "{with:?}");
        fs::write(&file, movie(3 * WINDOW, &with)).unwrap();
        assert_eq!(inspect(file.path()).unwrap().has_position, has_position);
    }
    assert_eq!(filtered(&matroska(b"+48.1+11.5/")), (true, matroska(&[0; 11])));
}

#[test]
fn what_cannot_be_checked_is_reported() {
    let tiff = exif(true, None)[6..].to_vec();
    let track = movie(9, &boxed(b"stsd", &[&[0; 12][..], b"gpmd"].concat()));
    assert_eq!(filtered(&exif(true, Some(LATITUDE))[6..]), (true, tiff.clone()));
    let subtitled = b"\x1a\x45\xdf\xa3\x80\x86\x8bS_TEXT/UTF8".to_vec();
    let nikon = movie(9, &boxed(b"NCDT", &[7; 100_000]));
    let endless = [&b"GIF89a"[..], &b"II*\0\x08\0\0\0".repeat(1000)].concat();
    for bytes in
        [tiff, track, nikon, subtitled, endless, b"RIFF\0\0\0\0AVI LIST".to_vec(), png(b"zTXt", b"a\0\0damaged")]
    {
        let (findings, copy) = in_parts(&bytes, 7);
        assert!(findings.is_unchecked && copy == bytes, "{bytes:?}");
    }
    for bytes in images(Some(LATITUDE)).into_iter().chain([movie(9, b""), vec![b'G'; 600]]) {
        assert!(!in_parts(&bytes, 7).0.is_unchecked, "{bytes:?}");
    }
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
    for gap in (WINDOW - 250..WINDOW).step_by(31).flat_map(|gap| [gap, gap + WINDOW]) {
        let with = |latitude| [jpeg(&exif(true, None)), vec![7; gap], jpeg(&exif(false, latitude)), vec![7; WINDOW]];
        let (_, copy) = in_parts(&with(Some(LATITUDE)).concat(), 512);
        assert!(copy == with(None).concat(), "after {gap} bytes");
    }
}

proptest! {
    #[test]
    fn damaged_container_keeps_its_length(format in 0..5_usize, damage in prop::collection::vec(any::<(usize, u8)>(), 0..6), cut: usize) {
        let videos = [movie(9, &boxed(b"loci", &[0; 9])), matroska(b"+48.1+11.5/")];
        let mut bytes = images(Some(LATITUDE)).into_iter().chain(videos).nth(format).unwrap();
        let length = bytes.len();
        for (at, byte) in damage {
            bytes[at % length] = byte;
        }
        for end in [cut % length, length] {
            prop_assert_eq!(filtered(&bytes[..end]).1.len(), end);
        }
    }

    #[test]
    fn damaged_metadata_keeps_its_length(damage in prop::collection::vec((3..200_usize, any::<u8>()), 0..6), cut in 0..200_usize) {
        let mut bytes = [jpeg(&exif(true, Some(LATITUDE))), xmp("<a:GPSLatitude>1</a:GPSLatitude> a:gps='1'")].concat();
        for (at, byte) in damage {
            bytes[at] = byte;
        }
        prop_assert_eq!(filtered(&bytes[..cut]).1.len(), cut);
    }
}
