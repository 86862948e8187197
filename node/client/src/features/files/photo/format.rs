//! Recognises a file's format by its first bytes, and searches the file for a GPS position in that format's way.

use super::{Findings, WINDOW, embedded, jpeg, png, video};

/// How many bytes tell a format.
pub(super) const SNIFF_LENGTH: usize = 512;
/// A length that skips the rest of a file.
pub(super) const REST: u64 = u64::MAX;

/// The formats that may have a position, and are not understood: where their signature is, and the signature.
const UNCHECKED: [(usize, &[u8]); 14] = [
    // BigTIFF, and the raw formats that are no TIFF.
    (0, b"II+\0"),
    (0, b"MM\0+"),
    (0, b"IIRO"),
    (0, b"IIU\0"),
    (0, b"FUJIFILM"),
    (4, b"ftypcrx "),
    // JPEG XL, JPEG 2000, Photoshop.
    (4, b"JXL \r\n"),
    (4, b"jP  \r\n"),
    (0, b"8BPS"),
    // AVI, Windows Media, Flash video, MPEG, Ogg video.
    (8, b"AVI LIST"),
    (0, b"\x30\x26\xb2\x75"),
    (0, b"FLV\x01"),
    (0, b"\0\0\x01\xba"),
    (28, b"\x80theora"),
];

const MATROSKA_SIGNATURE: &[u8] = b"\x1a\x45\xdf\xa3";

pub(super) enum Format {
    Jpeg,
    Png,
    /// TIFF, and most raw formats. Only the start is searched, where cameras put their metadata. More may be anywhere, so
    /// the file also counts as unchecked.
    Tiff,
    /// MP4, QuickTime, HEIC and AVIF.
    Boxes(video::Boxes),
    /// MKV and WebM.
    Matroska,
    /// WebP, GIF and separate XMP files. Their Exif and XMP are not encoded, so a plain search finds them.
    Embedding,
    Other,
}

impl Format {
    /// Returns the format of a file that begins so, and how many bytes come before its first step.
    pub(super) fn of(start: &[u8], findings: &mut Findings) -> (Self, u64) {
        let has = |at: usize, signature: &[u8]| start.get(at..).is_some_and(|rest| rest.starts_with(signature));
        // Camcorders write packets of 192 bytes, and dashcams those of 188. Look for the sync byte of the first three.
        let is_transport_stream = [[4, 196, 388], [0, 188, 376]].iter().any(|all| all.iter().all(|at| has(*at, b"G")));
        // A text may have a signature of letters by chance, but it has no zero byte.
        let is_binary = start.contains(&0);
        let is_box = |kind: &&[u8; 4]| is_binary && has(4, *kind);
        let is_webp = has(0, b"RIFF") && has(8, b"WEBP");
        if has(0, jpeg::SIGNATURE) {
            (Self::Jpeg, 0)
        } else if has(0, png::SIGNATURE) {
            (Self::Png, png::SIGNATURE.len() as u64)
        } else if has(0, b"II*\0") || has(0, b"MM\0*") {
            findings.is_unchecked = true;
            (Self::Tiff, 0)
        } else if UNCHECKED.iter().any(|(at, signature)| has(*at, signature)) || (is_transport_stream && is_binary) {
            findings.is_unchecked = true;
            (Self::Other, REST)
        } else if [b"ftyp", b"moov", b"mdat", b"wide"].iter().any(is_box) {
            (Self::Boxes(video::Boxes::default()), 0)
        } else if has(0, MATROSKA_SIGNATURE) {
            (Self::Matroska, 0)
        } else if is_webp || has(0, b"GIF89a") || has(0, b"<?xpacket") || has(0, b"<x:xmpmeta") {
            (Self::Embedding, 0)
        } else {
            (Self::Other, REST)
        }
    }

    /// Clears some of the metadata that begins before `end`. Returns where the next step begins, which may be far beyond.
    pub(super) fn step(&mut self, bytes: &mut [u8], end: usize, findings: &mut Findings) -> u64 {
        match self {
            Self::Jpeg => jpeg::scan(bytes, end, jpeg::ScanLevel::File, findings) as u64,
            Self::Png => match png::chunk(bytes, findings) {
                Some(length) => length,
                None => {
                    // Metadata may be appended after the end of the image.
                    *self = Self::Embedding;
                    0
                }
            },
            Self::Tiff => {
                embedded::scan(bytes, end.min(WINDOW), findings);
                REST
            }
            Self::Boxes(boxes) => boxes.step(bytes, end, findings),
            Self::Matroska => video::matroska(bytes, end, findings),
            Self::Embedding => embedded::scan(bytes, end, findings) as u64,
            Self::Other => REST,
        }
    }
}
