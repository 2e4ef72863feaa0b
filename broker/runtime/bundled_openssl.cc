#include "broker/runtime/bundled_openssl.h"

#include <openssl/x509.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace braid::broker {

void locate_bundled_openssl_files() {
  namespace fs = std::filesystem;
  std::error_code unreadable;  // such a path counts as absent
  const fs::path program = fs::read_symlink("/proc/self/exe", unreadable);
  if (unreadable) return;
  const fs::path providers = program.parent_path().parent_path() / "lib/braid/ossl-modules";
  if (!fs::is_directory(providers, unreadable)) return;
  ::setenv("OPENSSL_MODULES", providers.c_str(), 0);

  const std::array ca_bundles = {
      X509_get_default_cert_file(),
      "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL, Amazon Linux
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
      "/etc/ssl/ca-bundle.pem",                             // SUSE
      "/etc/ssl/cert.pem",
  };
  for (const char* const bundle : ca_bundles) {
    if (!fs::is_regular_file(bundle, unreadable)) continue;
    ::setenv("SSL_CERT_FILE", bundle, 0);
    return;
  }
}

}  // namespace braid::broker
