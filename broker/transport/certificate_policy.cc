#include "broker/transport/certificate_policy.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <string>
#include <string_view>
#include <utility>

#include "broker/config/value.h"
#include "broker/transport/limits.h"
#include "broker/transport/store_entries.h"

namespace braid::broker {
namespace {

/// OpenSSL's ratings of RSA with 1,024 bits, and of SHA-1. MD5 is below that.
constexpr int kKeySecurityBitsMin = 80;
constexpr int kSignatureSecurityBitsMin = 63;

void free_certificates(STACK_OF(X509) * certificates) { sk_X509_pop_free(certificates, X509_free); }
using CertificateStack = CHandle<STACK_OF(X509), free_certificates>;

bool has_strong_key(const X509* certificate) {
  constexpr int kCurveBitsMin = 224;
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  return key != nullptr && EVP_PKEY_get_security_bits(key) >= kKeySecurityBitsMin &&
         EVP_PKEY_get_bits(key) >= kCurveBitsMin;
}

bool has_strong_signature(X509* certificate) {
  int bits = 0;
  return X509_get_signature_info(certificate, nullptr, nullptr, &bits, nullptr) == 1 &&
         bits >= kSignatureSecurityBitsMin;
}

/// Skips an entry in OpenSSL's TRUSTED CERTIFICATE format that rules out this use.
template <class Predicate>
bool any_trusted_entry(X509_STORE_CTX* chain, const X509_NAME* subject, TlsRole peer, Predicate predicate) {
  const int use = peer == TlsRole::kServer ? X509_TRUST_SSL_SERVER : X509_TRUST_SSL_CLIENT;
  const CertificateStack entries(X509_STORE_CTX_get1_certs(chain, subject));
  for (int i = 0; i < sk_X509_num(entries.get()); ++i) {
    X509* const entry = sk_X509_value(entries.get(), i);
    if (X509_check_trust(entry, use, 0) != X509_TRUST_REJECTED && predicate(entry)) return true;
  }
  return false;
}

/// Tries every entry with the issuer's name, because an authority may keep its name when it changes its key.
bool is_signed_by_trusted_entry(X509_STORE_CTX* chain, X509* certificate, TlsRole peer) {
  return any_trusted_entry(chain, X509_get_issuer_name(certificate), peer, [&](X509* entry) {
    const bool may_issue = X509_get_version(entry) == X509_VERSION_1 || X509_check_ca(entry) == 1;
    return may_issue && has_strong_key(entry) && X509_check_issued(entry, certificate) == X509_V_OK &&
           X509_verify(certificate, X509_get0_pubkey(entry)) == 1;
  });
}

bool permits_role(X509* certificate, TlsRole role) {
  const bool is_server = role == TlsRole::kServer;
  const std::uint32_t usage = is_server ? KU_DIGITAL_SIGNATURE | KU_KEY_ENCIPHERMENT : KU_DIGITAL_SIGNATURE;
  const std::uint32_t extended = is_server ? XKU_ANYEKU | XKU_SSL_SERVER | XKU_SGC : XKU_ANYEKU | XKU_SSL_CLIENT;
  const CHandle<ASN1_BIT_STRING, ASN1_BIT_STRING_free> netscape_type(
      static_cast<ASN1_BIT_STRING*>(X509_get_ext_d2i(certificate, NID_netscape_cert_type, nullptr, nullptr)));
  // An absent usage extension has every bit set.
  return (X509_get_key_usage(certificate) & usage) != 0 && (X509_get_extended_key_usage(certificate) & extended) != 0 &&
         (!netscape_type || ASN1_BIT_STRING_get_bit(netscape_type.get(), is_server ? 1 : 0) == 1);
}

/// OpenSSL wants two labels after a wildcard. Java also takes one, as in "*.kafka-headless", from a private authority.
bool has_wildcard_for(X509* certificate, std::string_view host) {
  const std::size_t dot = host.find('.');
  if (dot == 0 || dot == std::string_view::npos) return false;
  const std::string wildcard = std::string("*").append(host.substr(dot));
  const CHandle<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME& name = *sk_GENERAL_NAME_value(names.get(), i);
    if (name.type == GEN_DNS && equal_ignoring_case(asn1_bytes(name.d.dNSName), wildcard)) return true;
  }
  return false;
}

/// Lets OpenSSL validate a path from the peer's certificate to one of `ends`, including that one.
int validate_path(X509_STORE_CTX* chain, const CertificateStack& ends, unsigned long flags) {
  X509_VERIFY_PARAM* const parameters = X509_STORE_CTX_get0_param(chain);
  X509_VERIFY_PARAM_set_flags(parameters, flags | X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_purpose(parameters, X509_PURPOSE_ANY);
  X509_VERIFY_PARAM_set_auth_level(parameters, 0);
  const char* const host = X509_VERIFY_PARAM_get0_host(parameters, 0);
  if (host != nullptr && has_wildcard_for(X509_STORE_CTX_get0_cert(chain), host))
    X509_VERIFY_PARAM_set1_host(parameters, nullptr, 0);
  X509_STORE_CTX_set0_trusted_stack(chain, ends.get());
  const bool valid = X509_verify_cert(chain) == 1;
  X509_STORE_CTX_set0_trusted_stack(chain, nullptr);
  if (valid) return X509_V_OK;
  const int error = X509_STORE_CTX_get_error(chain);
  return error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
}

int strength_error(const STACK_OF(X509) * path) {
  for (int i = 0; i < sk_X509_num(path); ++i) {
    X509* const certificate = sk_X509_value(path, i);
    if (!has_strong_key(certificate)) return i == 0 ? X509_V_ERR_EE_KEY_TOO_SMALL : X509_V_ERR_CA_KEY_TOO_SMALL;
    if (!has_strong_signature(certificate)) return X509_V_ERR_CA_MD_TOO_WEAK;
  }
  return X509_V_OK;
}

template <TlsRole kPeer>
int verify_for_openssl(X509_STORE_CTX* chain, void* /*argument*/) {
  ERR_set_mark();
  const int result = verify_peer_chain(chain, kPeer);
  ERR_pop_to_mark();  // signatures that were tried in vain
  X509_STORE_CTX_set_error(chain, result);
  return result == X509_V_OK ? 1 : 0;
}

int allows_strength(const SSL* session, const SSL_CTX* context, int operation, int bits, int nid, void* other,
                    void* data) {
  static const auto standard = [] {
    const CHandle<SSL_CTX, SSL_CTX_free> fresh(SSL_CTX_new(TLS_method()));
    return SSL_CTX_get_security_callback(fresh.get());
  }();
  if (operation == SSL_SECOP_EE_KEY || operation == SSL_SECOP_CA_KEY) return bits >= kKeySecurityBitsMin ? 1 : 0;
  if (operation == SSL_SECOP_CA_MD) return bits >= kSignatureSecurityBitsMin ? 1 : 0;
  return standard(session, context, operation, bits, nid, other, data);
}

}  // namespace

int verify_peer_chain(X509_STORE_CTX* chain, TlsRole peer) {
  X509* const own = X509_STORE_CTX_get0_cert(chain);
  const STACK_OF(X509)* const presented = X509_STORE_CTX_get0_untrusted(chain);
  if (std::cmp_greater(sk_X509_num(presented), kChainCertificatesMax)) return X509_V_ERR_CERT_CHAIN_TOO_LONG;
  const bool is_entry = any_trusted_entry(chain, X509_get_subject_name(own), peer,
                                          [&](X509* entry) { return X509_cmp(entry, own) == 0; });

  // The path ends at a certificate that a trusted entry has signed, so OpenSSL never sees the entry itself.
  const CertificateStack ends(sk_X509_new_null());
  if (is_entry || is_signed_by_trusted_entry(chain, own, peer)) {
    X509_add_cert(ends.get(), own, X509_ADD_FLAG_UP_REF);
    X509_STORE_CTX_set0_untrusted(chain, nullptr);
  } else {
    for (int i = 0; i < sk_X509_num(presented); ++i) {
      X509* const issuer = sk_X509_value(presented, i);
      if (X509_check_ca(issuer) == 1 && is_signed_by_trusted_entry(chain, issuer, peer))
        X509_add_cert(ends.get(), issuer, X509_ADD_FLAG_UP_REF);
    }
  }
  if (is_entry && !has_strong_key(own)) return X509_V_ERR_EE_KEY_TOO_SMALL;
  if (is_entry) return validate_path(chain, ends, X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_IGNORE_CRITICAL);
  if (const int error = validate_path(chain, ends, 0); error != X509_V_OK) return error;
  if (!permits_role(own, peer)) return X509_V_ERR_INVALID_PURPOSE;
  return strength_error(X509_STORE_CTX_get0_chain(chain));
}

std::string_view trusted_entry_caveat(X509* entry) {
  if (X509_get_version(entry) == X509_VERSION_1 && X509_self_signed(entry, 0) != 1)
    return "has X.509 version 1, so its owner can issue client certificates with any name";
  if (X509_get_ext_by_NID(entry, NID_name_constraints, -1) >= 0) return "has name constraints that are not enforced";
  if (X509_cmp_current_time(X509_get0_notAfter(entry)) <= 0) return "has expired, but is trusted until it is removed";
  return {};
}

void use_java_chain_rules(SSL_CTX* context, TlsRole own) {
  SSL_CTX_set_cert_verify_callback(
      context, own == TlsRole::kServer ? verify_for_openssl<TlsRole::kClient> : verify_for_openssl<TlsRole::kServer>,
      nullptr);
}

void use_java_certificate_strengths(SSL_CTX* context) { SSL_CTX_set_security_callback(context, allows_strength); }

}  // namespace braid::broker
