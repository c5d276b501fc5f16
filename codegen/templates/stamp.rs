// The hashes and source positions, which `suki-opt` appends to each executable after the build.
pub mod suki_stamp {
    use std::fs::File;
    use std::os::unix::fs::FileExt;
    use std::sync::{LazyLock, OnceLock};
    use suki_runtime::keep::Stream;
    use suki_runtime::{Channel, Plan};

    struct Stamp {
        hash: u64,
        values: Vec<(String, OnceLock<Stream>)>,
    }

    static STAMP: LazyLock<Stamp> = LazyLock::new(|| {
        read().expect("cannot run an executable from the build cache directly; use `suki-opt run` or `--emit rust=DIR`")
    });

    pub static PLAN: LazyLock<Plan> = LazyLock::new(|| {
        let mut hashes = text(0).split_whitespace().map(number);
        let mut next = || hashes.next().expect("the stamp has the hashes of each channel");
        let complete = |channel: &Channel| Channel {
            form: channel.form.map(|_| next()),
            hop: channel.hop.map(|hop| hop.with_signature(next())),
            ..*channel
        };
        let channels = super::UNSTAMPED_PLAN.channels.iter().map(complete).collect::<Vec<_>>().leak();
        Plan { hash: STAMP.hash, channels, ..super::UNSTAMPED_PLAN }
    });

    pub fn text(index: usize) -> &'static str {
        &STAMP.values[index].0
    }

    pub fn stream(index: usize, stream: &Stream) -> &'static Stream {
        let complete = || Stream { place: text(index), meaning: number(text(index + 1)), ..*stream };
        STAMP.values[index].1.get_or_init(complete)
    }

    fn number(text: &str) -> u64 {
        text.parse().expect("the stamp has a number here")
    }

    fn read() -> Option<Stamp> {
        let file = File::open("/proc/self/exe").or_else(|_| File::open(std::env::current_exe()?)).ok()?;
        let mut end = file.metadata().ok()?.len();
        let mut previous = |length: u64| {
            end = end.checked_sub(length)?;
            let mut bytes = vec![0; length as usize];
            file.read_exact_at(&mut bytes, end).ok()?;
            String::from_utf8(bytes).ok()
        };
        previous(10).filter(|marker| marker == "suki-stamp")?;
        let hash = u64::from_str_radix(&previous(16)?, 16).ok()?;
        let _checksum = previous(16)?;
        let length = u64::from_str_radix(&previous(16)?, 16).ok()?;
        let values = previous(length)?.split('\0').map(|text| (text.into(), OnceLock::new())).collect();
        Some(Stamp { hash, values })
    }
}
pub use suki_stamp::PLAN;
