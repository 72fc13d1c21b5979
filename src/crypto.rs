//! Selects the crypto provider for TLS. The HTTP client and the etcd client both use it.

/// Installs the provider for the whole process. Only the first call has an effect.
pub fn install() {
    // An error means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
}
