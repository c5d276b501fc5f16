//! Container images, written without a container engine: the executables and the shared libraries that they load.
//!
//! The executables are those of this host, because a migration also runs them here. They stay dynamically linked, since
//! `suki-opt` and Rust programs are built by the user. The archive has the format of `docker save`, which container engines, local
//! clusters and registry tools read.

mod libraries;

use crate::{Error, Result};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use suki_supervisor::IoContext;
use tar::{Builder, Header};

/// The directory of the executables in an image.
pub const BIN: &str = "/usr/local/bin";
/// The directory of the shared libraries in an image, wherever this host has them.
const LIB: &str = "/usr/local/lib";
/// The bundles of root certificates in Debian, Red Hat and SUSE. An image has the first path.
const ROOTS: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];
/// The variable with which OpenSSL and rustls-native-certs find such a bundle.
const ROOTS_VARIABLE: &str = "SSL_CERT_FILE";
/// The label with the operating system of a node.
pub(crate) const OS_LABEL: &str = "kubernetes.io/os";
/// The label with the architecture of a node.
pub(crate) const ARCHITECTURE_LABEL: &str = "kubernetes.io/arch";
/// The number of hexadecimal digits of the image ID in a tag.
const TAG_DIGITS: usize = 16;

/// An image whose contents are known.
pub struct Image {
    /// Its repository and its tag, which is the beginning of its ID.
    pub name: String,
    /// The file on this host for each path in the image.
    files: BTreeMap<PathBuf, PathBuf>,
    /// The length of its only layer.
    layer_bytes: u64,
    /// Its configuration, whose hash is the image ID. It contains the hash of the layer.
    config: String,
}

impl Image {
    /// Describes an image with these `files` and their libraries. The files must not change while it is in use.
    ///
    /// # Errors
    /// Fails if an executable is for another architecture, or if its libraries cannot be found.
    pub fn new(repository: &str, files: &[PathBuf]) -> Result<Self> {
        Self::with_roots(repository, files, None)
    }

    /// Describes an image like [`Image::new`], whose TLS clients trust the certificates in the PEM file `roots`.
    ///
    /// # Errors
    /// Also fails if that file cannot be read.
    pub fn with_roots(repository: &str, files: &[PathBuf], roots: Option<&Path>) -> Result<Self> {
        let own = std::env::current_exe().context("locate", "suki-opt")?;
        let (host, mut all) = (machine(&own)?, BTreeMap::new());
        for file in files {
            let name = file.file_name().unwrap_or_default();
            match machine(file)? {
                None => {}
                found if found == host => all.extend(libraries::of(file)?),
                Some(_) => return Err(Error::ForeignExecutable(name.to_string_lossy().into())),
            }
            all.insert(Path::new(BIN).join(name), file.clone());
        }
        let mut variables = vec![format!("PATH={BIN}"), format!("LD_LIBRARY_PATH={LIB}")];
        if let Some(roots) = roots {
            File::open(roots).context("read the root certificates in", roots)?;
            all.insert(ROOTS[0].into(), roots.into());
            variables.push(format!("{ROOTS_VARIABLE}={}", ROOTS[0]));
        }
        let mut layer = Hashed::default();
        write_layer(&all, &mut layer).context("read", "the files of the image")?;
        let config = json!({
            "os": "linux", "architecture": architecture(),
            "config": { "Env": variables },
            "rootfs": { "type": "layers", "diff_ids": [format!("sha256:{}", hex(&layer.hash.finalize()))] },
        });
        let config = config.to_string();
        let name = format!("{repository}:{}", &hex(&Sha256::digest(&config))[..TAG_DIGITS]);
        Ok(Image { name, files: all, layer_bytes: layer.bytes, config })
    }

    /// Writes the image to the file `archive`.
    pub(crate) fn write(&self, archive: &Path) -> Result<()> {
        let manifest = json!([{ "Config": "config.json", "RepoTags": [self.name], "Layers": ["layer.tar"] }]);
        let write = || {
            let mut archive = Builder::new(BufWriter::new(File::create(archive)?));
            for (name, text) in [("manifest.json", &manifest.to_string()), ("config.json", &self.config)] {
                archive.append_data(&mut header(text.len() as u64), name, text.as_bytes())?;
            }
            // A tar stream consists of whole blocks, so the layer can follow its header without padding.
            archive.append_data(&mut header(self.layer_bytes), "layer.tar", io::empty())?;
            write_layer(&self.files, archive.get_mut())?;
            archive.into_inner()?.flush()
        };
        Ok(write().context("write", archive)?)
    }
}

/// Returns the bundle of root certificates that this host trusts, if it has one.
pub fn host_roots() -> Option<PathBuf> {
    let chosen = std::env::var_os(ROOTS_VARIABLE).filter(|path| !path.is_empty());
    chosen.map(PathBuf::from).or_else(|| ROOTS.iter().map(PathBuf::from).find(|path| path.is_file()))
}

/// Fails unless this host can build an image.
pub fn check_host() -> Result<()> {
    check_system(std::env::consts::OS)
}

fn check_system(system: &'static str) -> Result<()> {
    if system == "linux" { Ok(()) } else { Err(Error::NotLinux(system)) }
}

/// Returns the architecture of this host, and thus of its images, as Kubernetes names it.
pub fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "x86" => "386",
        "aarch64" => "arm64",
        "powerpc64" if cfg!(target_endian = "little") => "ppc64le",
        "loongarch64" => "loong64",
        other => other,
    }
}

/// Restricts the pods of `objects` to nodes that can run the image, and gives them the secrets with which to pull it.
pub fn configure(objects: &mut [Value], pull_secrets: &[String]) {
    configure_for(architecture(), objects, pull_secrets);
}

/// Configures pods like [`configure`], for an image that a host with this `architecture` has built.
pub(crate) fn configure_for(architecture: &str, objects: &mut [Value], pull_secrets: &[String]) {
    for pod in objects.iter_mut().filter_map(|object| object.pointer_mut("/spec/template/spec")) {
        pod["nodeSelector"][OS_LABEL] = json!("linux");
        pod["nodeSelector"][ARCHITECTURE_LABEL] = json!(architecture);
        if !pull_secrets.is_empty() {
            pod["imagePullSecrets"] = pull_secrets.iter().map(|name| json!({ "name": name })).collect();
        }
    }
}

/// Returns the word size, byte order and processor that the ELF header of a file states, if it has one.
fn machine(path: &Path) -> Result<Option<[u8; 4]>> {
    let mut head = Vec::new();
    File::open(path).and_then(|file| file.take(20).read_to_end(&mut head)).context("read", path)?;
    Ok((head.len() == 20 && head.starts_with(b"\x7fELF")).then(|| [head[4], head[5], head[18], head[19]]))
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// A writer that only hashes and counts its input.
#[derive(Default)]
struct Hashed {
    hash: Sha256,
    bytes: u64,
}

impl Write for Hashed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hash.update(bytes);
        self.bytes += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn write_layer(files: &BTreeMap<PathBuf, PathBuf>, to: impl Write) -> io::Result<()> {
    let mut layer = Builder::new(to);
    for (name, path) in files {
        let file = File::open(path)?;
        layer.append_data(&mut header(file.metadata()?.len()), name.strip_prefix("/").unwrap_or(name), file)?;
    }
    layer.finish()
}

fn header(bytes: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_size(bytes);
    header.set_mode(0o755);
    // Without timestamps and owners, the same files give the same image.
    header.set_mtime(0);
    header
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(archive: &[u8]) -> BTreeMap<String, Vec<u8>> {
        let read = |mut entry: tar::Entry<'_, &[u8]>| {
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes).expect("it is complete");
            (entry.path().expect("it has a name").display().to_string(), bytes)
        };
        let mut archive = tar::Archive::new(archive);
        archive.entries().expect("it is an archive").map(|entry| read(entry.expect("it is complete"))).collect()
    }

    #[test]
    fn the_tag_is_the_hash_of_the_archived_image() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let (archive, files) = (folder.join("image.tar"), ["/bin/sh".into(), folder.join("data")]);
        let image = |data: &str| {
            std::fs::write(&files[1], data).expect("a file");
            Image::new("some", &files).expect("it can be built")
        };
        let (first, other, again) = (image("1"), image("2"), image("1"));
        assert!(first.name == again.name && first.name != other.name);
        again.write(&archive).expect("it can be written");
        let archived = entries(&std::fs::read(&archive).expect("it exists"));
        let hash = |name: &str| hex(&Sha256::digest(&archived[name]));
        assert_eq!(again.name, format!("some:{}", &hash("config.json")[..TAG_DIGITS]));
        assert!(String::from_utf8_lossy(&archived["config.json"]).contains(&hash("layer.tar")));
        let names: Vec<String> = entries(&archived["layer.tar"]).into_keys().collect();
        assert!(names.contains(&"usr/local/bin/sh".into()), "{names:?}");
        assert!(names.iter().any(|name| name.starts_with("usr/local/lib/libc.")), "{names:?}");
    }

    #[test]
    fn root_certificates_are_where_the_variable_points() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let (archive, roots) = (folder.join("image.tar"), folder.join("ours.pem"));
        let image = || Image::with_roots("some", &[], Some(&roots));
        assert!(image().is_err_and(|error| error.to_string().contains("ours.pem")));
        std::fs::write(&roots, "ours").expect("a file");
        image().and_then(|image| image.write(&archive)).expect("it can be written");
        let archived = entries(&std::fs::read(&archive).expect("it exists"));
        assert_eq!(entries(&archived["layer.tar"])[&ROOTS[0][1..]], b"ours");
        assert!(String::from_utf8_lossy(&archived["config.json"]).contains(&format!("SSL_CERT_FILE={}", ROOTS[0])));
    }

    #[test]
    fn executables_of_other_platforms_are_refused() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let mut bytes = std::fs::read("/bin/sh").expect("it exists");
        bytes[18] ^= 1;
        std::fs::write(folder.join("server"), bytes).expect("a file");
        let refused = Image::new("some", &[folder.join("server")]);
        assert!(matches!(refused, Err(Error::ForeignExecutable(name)) if name == "server"));
        assert!(matches!(check_system("macos"), Err(Error::NotLinux("macos"))));
    }
}
