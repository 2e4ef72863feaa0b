#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <string>
#include <string_view>
#include <vector>

#include "broker/transport/c_handle.h"

namespace braid::broker {

using Certificate = CHandle<X509, X509_free>;
using PrivateKey = CHandle<EVP_PKEY, EVP_PKEY_free>;

/// A private key as it is stored. A trust store is read without the passwords of its keys.
struct KeyEntry {
  std::string alias = {};
  std::string der = {};
  bool encrypted = false;               // `der` is a PKCS #8 EncryptedPrivateKeyInfo
  std::string pem_headers = {};         // name the cipher of a key in OpenSSL's traditional format
  std::vector<Certificate> chain = {};  // its own certificate first; empty if the store links none to the key
};

/// The content of a PEM, PKCS12, JKS or JCEKS store.
struct StoreEntries {
  std::vector<KeyEntry> keys = {};
  std::vector<Certificate> trusted = {};
  std::vector<Certificate> untrusted = {};  // PKCS12 certificates without Java's trust attribute
};

/// Null if the bytes are not a certificate.
Certificate parse_certificate(std::string_view der);

/// Another reference to the same certificate.
Certificate share_certificate(const Certificate& certificate);

/// `own`, followed by its issuers as far as the store has them.
std::vector<Certificate> chain_in_store(const Certificate& own, const StoreEntries& store);

inline const unsigned char* octets_of(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

/// Empty for null.
std::string_view asn1_bytes(const ASN1_STRING* string);

/// In dotted form.
std::string oid_text(const ASN1_OBJECT* object);

}  // namespace braid::broker
