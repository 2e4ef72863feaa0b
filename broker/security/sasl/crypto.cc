#include "broker/security/sasl/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <cctype>

#include "protocol/base/check.h"
#include "protocol/base/hex.h"

namespace braid::broker {

using protocol::Bytes;
using protocol::ByteView;
using protocol::check;

namespace {

const EVP_MD* algorithm_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? EVP_sha256() : EVP_sha512();
}

Bytes digest_buffer(ScramMechanism mechanism) {
  return Bytes(static_cast<std::size_t>(EVP_MD_get_size(algorithm_of(mechanism))));
}

/// Never null, which OpenSSL takes for a missing argument.
const unsigned char* input_of(ByteView bytes) {
  static constexpr unsigned char kEmpty = 0;
  return bytes.empty() ? &kEmpty : reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* output_of(Bytes& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

/// Decodes unpadded base64 whose last two digits are `symbols`. OpenSSL alone would also accept blanks and stray '='.
std::optional<Bytes> decode_base64(std::string_view text, std::string_view symbols) {
  if (text.empty() || text.size() % 4 == 1) return std::nullopt;
  std::string standard;
  for (const char c : text) {
    const std::size_t symbol = symbols.find(c);
    if (symbol == std::string_view::npos && std::isalnum(static_cast<unsigned char>(c)) == 0) return std::nullopt;
    standard += symbol == std::string_view::npos ? c : "+/"[symbol];
  }
  standard.resize((text.size() + 3) / 4 * 4, '=');
  Bytes bytes(standard.size());
  if (EVP_DecodeBlock(output_of(bytes), input_of(protocol::as_bytes(standard)), static_cast<int>(standard.size())) < 0)
    return std::nullopt;
  bytes.resize(text.size() * 3 / 4);
  return bytes;
}

}  // namespace

Bytes scram_hash(ScramMechanism mechanism, ByteView data) {
  Bytes hash = digest_buffer(mechanism);
  check(EVP_Digest(input_of(data), data.size(), output_of(hash), nullptr, algorithm_of(mechanism), nullptr) == 1,
        "OpenSSL provides SHA-2");
  return hash;
}

Bytes scram_hmac(ScramMechanism mechanism, ByteView key, std::string_view data) {
  Bytes mac = digest_buffer(mechanism);
  check(HMAC(algorithm_of(mechanism), input_of(key), static_cast<int>(key.size()), input_of(protocol::as_bytes(data)),
             data.size(), output_of(mac), nullptr) != nullptr,
        "OpenSSL provides HMAC");
  return mac;
}

Bytes salt_password(ScramMechanism mechanism, std::string_view password, ByteView salt, std::int32_t iterations) {
  Bytes salted = digest_buffer(mechanism);
  check(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), input_of(salt),
                          static_cast<int>(salt.size()), iterations, algorithm_of(mechanism),
                          static_cast<int>(salted.size()), output_of(salted)) == 1,
        "OpenSSL provides PBKDF2");
  return salted;
}

ScramCredential scram_credential_from_salted(ScramMechanism mechanism, ByteView salted_password, ByteView salt,
                                             std::int32_t iterations) {
  return {.salt = Bytes(salt.begin(), salt.end()),
          .stored_key = scram_hash(mechanism, scram_hmac(mechanism, salted_password, "Client Key")),
          .server_key = scram_hmac(mechanism, salted_password, "Server Key"),
          .iterations = iterations};
}

Bytes apply_client_signature(ScramMechanism mechanism, const ScramCredential& credential, std::string_view auth_message,
                             Bytes bytes) {
  const Bytes signature = scram_hmac(mechanism, credential.stored_key, auth_message);
  for (std::size_t i = 0; i < std::min(bytes.size(), signature.size()); ++i) bytes[i] ^= signature[i];
  return bytes;
}

bool equal_secrets(ByteView a, ByteView b) {
  return a.size() == b.size() && CRYPTO_memcmp(input_of(a), input_of(b), a.size()) == 0;
}

std::string random_nonce() {
  constexpr int kNonceBytes = 16;
  Bytes bytes(kNonceBytes);
  check(RAND_bytes(output_of(bytes), kNonceBytes) == 1, "OpenSSL provides random numbers");
  return protocol::to_hex(bytes);
}

std::string sasl_base64(ByteView bytes) {
  Bytes text((bytes.size() + 2) / 3 * 4 + 1);
  const int size = EVP_EncodeBlock(output_of(text), input_of(bytes), static_cast<int>(bytes.size()));
  return std::string(protocol::as_text(text).substr(0, static_cast<std::size_t>(size)));
}

std::optional<Bytes> from_sasl_base64(std::string_view text) {
  return decode_base64(text.substr(0, text.find_last_not_of('=') + 1), "+/");
}
std::optional<Bytes> from_jwt_base64(std::string_view text) { return decode_base64(text, "-_"); }

}  // namespace braid::broker
