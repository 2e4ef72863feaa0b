#include "broker/transport/store_cipher.h"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "protocol/base/check.h"

namespace braid::broker {
namespace {

constexpr std::string_view kJksScheme = "1.3.6.1.4.1.42.2.17.1.1";
constexpr std::string_view kJceksScheme = "1.3.6.1.4.1.42.2.19.1";

using CipherContext = CHandle<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free>;
using Plaintext = std::optional<std::string>;  // nothing: the password is wrong

/// A separate library context, so that the legacy ciphers never become available to TLS.
OSSL_LIB_CTX* store_library() {
  static OSSL_LIB_CTX* const library = [] {
    OSSL_LIB_CTX* const created = OSSL_LIB_CTX_new();
    OSSL_PROVIDER_load(created, "default");
    OSSL_PROVIDER_load(created, "legacy");  // if it is missing, unsupported_scheme() says so
    return created;
  }();
  return library;
}

Failure unsupported_scheme(std::string_view name) {
  std::string text = std::string("is encrypted with an unsupported or malformed scheme: ").append(name);
  if (OSSL_PROVIDER_available(store_library(), "legacy") != 1)
    text += "; RC2, RC4 and DES need OpenSSL's legacy provider, which is not installed";
  return {text};
}

Failure unsupported_scheme(const X509_ALGOR& scheme) {
  const int nid = OBJ_obj2nid(scheme.algorithm);
  return unsupported_scheme(nid == NID_undef ? oid_text(scheme.algorithm) : OBJ_nid2ln(nid));
}

unsigned char* writable_octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

std::string hash_with(const EVP_MD* algorithm, std::string_view first, std::string_view second) {
  const std::string input = std::string(first).append(second);
  std::string hash(static_cast<std::size_t>(EVP_MD_get_size(algorithm)), '\0');
  protocol::check(EVP_Digest(input.data(), input.size(), writable_octets(hash), nullptr, algorithm, nullptr) == 1,
                  "OpenSSL provides SHA-1 and MD5");
  return hash;
}

std::string utf16_big_endian(const std::string& text) {
  unsigned char* data = nullptr;
  int size = 0;
  if (OPENSSL_utf82uni(text.c_str(), static_cast<int>(text.size()), &data, &size) == nullptr) return {};
  std::string converted(data, data + size - 2);  // without the terminator
  OPENSSL_free(data);
  return converted;
}

template <class T, auto kFree>
CHandle<T, kFree> scheme_parameters(const X509_ALGOR& scheme, const ASN1_ITEM* item) {
  return CHandle<T, kFree>(static_cast<T*>(ASN1_TYPE_unpack_sequence(item, scheme.parameter)));
}

/// Not positive if the parameters are malformed.
std::int64_t iterations_of(const X509_ALGOR& scheme) {
  if (OBJ_obj2nid(scheme.algorithm) != NID_pbes2) {
    const auto pbe = scheme_parameters<PBEPARAM, PBEPARAM_free>(scheme, ASN1_ITEM_rptr(PBEPARAM));
    return pbe ? ASN1_INTEGER_get(pbe->iter) : 0;
  }
  const auto pbes2 = scheme_parameters<PBE2PARAM, PBE2PARAM_free>(scheme, ASN1_ITEM_rptr(PBE2PARAM));
  if (!pbes2) return 0;
  if (OBJ_obj2nid(pbes2->keyfunc->algorithm) != NID_id_scrypt) {
    const auto pbkdf2 = scheme_parameters<PBKDF2PARAM, PBKDF2PARAM_free>(*pbes2->keyfunc, ASN1_ITEM_rptr(PBKDF2PARAM));
    return pbkdf2 ? ASN1_INTEGER_get(pbkdf2->iter) : 0;
  }
  const auto scrypt =
      scheme_parameters<SCRYPT_PARAMS, SCRYPT_PARAMS_free>(*pbes2->keyfunc, ASN1_ITEM_rptr(SCRYPT_PARAMS));
  if (!scrypt) return 0;
  std::int64_t product = 1;
  for (const auto* const factor : {scrypt->costParameter, scrypt->blockSize, scrypt->parallelizationParameter}) {
    const std::int64_t value = ASN1_INTEGER_get(factor);
    if (value <= 0) return 0;
    if (__builtin_mul_overflow(product, value, &product)) return std::numeric_limits<std::int64_t>::max();
  }
  return product;
}

Plaintext run_cipher(const CipherContext& cipher, std::string_view ciphertext) {
  std::string plaintext(ciphertext.size() + EVP_MAX_BLOCK_LENGTH, '\0');
  int size = 0;
  int last = 0;
  if (EVP_DecryptUpdate(cipher.get(), writable_octets(plaintext), &size, octets_of(ciphertext),
                        static_cast<int>(ciphertext.size())) != 1 ||
      EVP_DecryptFinal_ex(cipher.get(), writable_octets(plaintext) + size, &last) != 1)
    return std::nullopt;
  plaintext.resize(static_cast<std::size_t>(size) + static_cast<std::size_t>(last));
  return plaintext;
}

/// A salt, the key XORed with a chain of SHA-1 hashes that starts at the salt, and a hash of the key.
Plaintext decrypt_jks_key(std::string_view data, const std::string& password) {
  constexpr std::size_t kHashBytes = 20;
  if (data.size() < 2 * kHashBytes) return std::nullopt;
  const std::string secret = utf16_big_endian(password);
  std::string pad(data.substr(0, kHashBytes));
  std::string key(data.substr(kHashBytes, data.size() - 2 * kHashBytes));
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (i % kHashBytes == 0) pad = hash_with(EVP_sha1(), secret, pad);
    key[i] = static_cast<char>(key[i] ^ pad[i % kHashBytes]);
  }
  if (!data.ends_with(hash_with(EVP_sha1(), secret, key))) return std::nullopt;
  return key;
}

/// Each half of the salt is hashed with the password repeatedly. The two hashes are the 3DES key and its IV.
Outcome<Plaintext> decrypt_jceks_key(const X509_ALGOR& scheme, std::string_view data, const std::string& password) {
  constexpr std::size_t kHalfBytes = 4;
  constexpr std::size_t kKeyBytes = 24;
  const auto pbe = scheme_parameters<PBEPARAM, PBEPARAM_free>(scheme, ASN1_ITEM_rptr(PBEPARAM));
  if (!pbe || asn1_bytes(pbe->salt).size() != 2 * kHalfBytes) return unsupported_scheme(scheme);
  const CHandle<EVP_MD, EVP_MD_free> md5(EVP_MD_fetch(store_library(), "MD5", nullptr));
  if (!md5) return unsupported_scheme(scheme);
  std::string derived;
  for (const std::size_t begin : {std::size_t{0}, kHalfBytes}) {
    std::string hash(asn1_bytes(pbe->salt).substr(begin, kHalfBytes));
    for (long left = ASN1_INTEGER_get(pbe->iter); left > 0; --left) hash = hash_with(md5.get(), hash, password);
    derived += hash;
  }
  const CipherContext cipher(EVP_CIPHER_CTX_new());
  const unsigned char* const key = octets_of(derived);
  if (EVP_DecryptInit_ex(cipher.get(), EVP_des_ede3_cbc(), nullptr, key, key + kKeyBytes) != 1)
    return unsupported_scheme(scheme);
  return run_cipher(cipher, data);
}

Outcome<Plaintext> decrypt_standard(const X509_ALGOR& scheme, std::string_view data, const char* password) {
  const CipherContext cipher(EVP_CIPHER_CTX_new());
  if (EVP_PBE_CipherInit_ex(scheme.algorithm, password, -1, scheme.parameter, cipher.get(), 0, store_library(),
                            nullptr) != 1)
    return unsupported_scheme(scheme);
  return run_cipher(cipher, data);
}

ASN1_VALUE* parse_plaintext(const Plaintext& plaintext, const ASN1_ITEM* item) {
  if (!plaintext) return nullptr;
  const unsigned char* at = octets_of(*plaintext);
  return ASN1_item_d2i(nullptr, &at, static_cast<long>(plaintext->size()), item);
}

PrivateKey parse_plain_key(std::string_view der) {
  const unsigned char* at = octets_of(der);
  return PrivateKey(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(der.size())));
}

Outcome<PrivateKey> open_traditional_key(const KeyEntry& entry, std::string password) {
  std::string headers = entry.pem_headers;
  EVP_CIPHER_INFO info{};
  if (PEM_get_EVP_CIPHER_INFO(headers.data(), &info) != 1 || info.cipher == nullptr)
    return unsupported_scheme("the key's DEK-Info header");
  const char* const name = EVP_CIPHER_get0_name(info.cipher);
  const CHandle<EVP_CIPHER, EVP_CIPHER_free> cipher(EVP_CIPHER_fetch(store_library(), name, nullptr));
  if (!cipher) return unsupported_scheme(name);
  info.cipher = cipher.get();
  std::string der = entry.der;
  auto size = static_cast<long>(der.size());
  der.append(EVP_MAX_BLOCK_LENGTH, '\0');
  if (PEM_do_header(&info, writable_octets(der), &size, nullptr, password.data()) != 1) return PrivateKey();
  return parse_plain_key(std::string_view(der).substr(0, static_cast<std::size_t>(size)));
}

}  // namespace

Outcome<> StoreCipher::spend(std::int64_t iterations) {
  if (iterations <= 0) return Failure{"has an invalid iteration count"};
  if (iterations > iterations_left_)
    return Failure{std::string("needs too many key derivation iterations; the limit for a store is ")
                       .append(std::to_string(kStoreIterationsMax))};
  iterations_left_ -= iterations;
  return {};
}

Outcome<ASN1_VALUE*> StoreCipher::decrypt(const X509_ALGOR& scheme, std::string_view ciphertext,
                                          const std::string& password, const ASN1_ITEM* item) {
  const std::string oid = oid_text(scheme.algorithm);
  if (oid == kJksScheme) return parse_plaintext(decrypt_jks_key(ciphertext, password), item);
  const std::int64_t iterations = iterations_of(scheme);
  if (iterations <= 0) return unsupported_scheme(scheme);
  TRY_DO(spend(iterations));
  TRY(const Plaintext plaintext, oid == kJceksScheme ? decrypt_jceks_key(scheme, ciphertext, password)
                                                     : decrypt_standard(scheme, ciphertext, password.c_str()));
  ASN1_VALUE* const parsed = parse_plaintext(plaintext, item);
  if (parsed != nullptr || !password.empty() || oid == kJceksScheme) return parsed;
  // PKCS #12 derives different keys from an empty password and from none, and tools disagree on which to use.
  TRY(const Plaintext without_password, decrypt_standard(scheme, ciphertext, nullptr));
  return parse_plaintext(without_password, item);
}

Outcome<PrivateKey> StoreCipher::open_key(const KeyEntry& entry, const std::string& password) {
  const Failure unusable{"contains a private key that is malformed or of an unsupported type"};
  if (entry.pem_headers.starts_with("Proc-Type:")) return open_traditional_key(entry, password);
  if (!entry.encrypted) {
    PrivateKey key = parse_plain_key(entry.der);
    if (!key) return unusable;
    return key;
  }
  const unsigned char* at = octets_of(entry.der);
  const CHandle<X509_SIG, X509_SIG_free> sealed(d2i_X509_SIG(nullptr, &at, static_cast<long>(entry.der.size())));
  if (!sealed) return unusable;
  const X509_ALGOR* scheme = nullptr;
  const ASN1_OCTET_STRING* ciphertext = nullptr;
  X509_SIG_get0(sealed.get(), &scheme, &ciphertext);
  TRY(ASN1_VALUE* const value, decrypt(*scheme, asn1_bytes(ciphertext), password, ASN1_ITEM_rptr(PKCS8_PRIV_KEY_INFO)));
  const CHandle<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> info(reinterpret_cast<PKCS8_PRIV_KEY_INFO*>(value));
  if (!info) return PrivateKey();
  PrivateKey key(EVP_PKCS82PKEY(info.get()));
  if (!key) return unusable;
  return key;
}

std::string jks_digest(std::string_view content, const std::string& password) {
  return hash_with(EVP_sha1(), utf16_big_endian(password).append("Mighty Aphrodite"), content);
}

}  // namespace braid::broker
