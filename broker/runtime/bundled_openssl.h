#pragma once

namespace braid::broker {

/// The tarball's copy of OpenSSL has Debian's paths compiled in. This points it at the providers in the tarball and at
/// the CA certificates of the distribution it runs on, unless OPENSSL_MODULES or SSL_CERT_FILE is already set.
/// It does nothing in other installations. It changes the environment, so call it before any thread starts.
void locate_bundled_openssl_files();

}  // namespace braid::broker
