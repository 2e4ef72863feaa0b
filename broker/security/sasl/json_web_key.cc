#include "broker/security/sasl/json_web_key.h"

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <cctype>
#include <utility>

#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/jwt.h"

namespace braid::broker {
namespace {

using JwkHandle = CHandle<EVP_PKEY, EVP_PKEY_free>;
using JwkParameters = CHandle<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free>;
using BigNumber = CHandle<BIGNUM, BN_free>;

/// RFC 7518 and RFC 8037.
struct JwsAlgorithm {
  std::string_view name;
  JwkType type;
  const char* digest;
  int curve_bits = 0;
};

constexpr std::array kJwsAlgorithms{
    JwsAlgorithm{"RS256", JwkType::kRsa, "SHA256"},     JwsAlgorithm{"RS384", JwkType::kRsa, "SHA384"},
    JwsAlgorithm{"RS512", JwkType::kRsa, "SHA512"},     JwsAlgorithm{"PS256", JwkType::kRsa, "SHA256"},
    JwsAlgorithm{"PS384", JwkType::kRsa, "SHA384"},     JwsAlgorithm{"PS512", JwkType::kRsa, "SHA512"},
    JwsAlgorithm{"ES256", JwkType::kEc, "SHA256", 256}, JwsAlgorithm{"ES384", JwkType::kEc, "SHA384", 384},
    JwsAlgorithm{"ES512", JwkType::kEc, "SHA512", 521}, JwsAlgorithm{"HS256", JwkType::kSecret, "SHA256"},
    JwsAlgorithm{"HS384", JwkType::kSecret, "SHA384"},  JwsAlgorithm{"HS512", JwkType::kSecret, "SHA512"},
    JwsAlgorithm{"EdDSA", JwkType::kEdwards, nullptr}};

const unsigned char* jws_octets(protocol::ByteView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

BigNumber big_number(protocol::ByteView bytes) {
  return BigNumber(BN_bin2bn(jws_octets(bytes), static_cast<int>(bytes.size()), nullptr));
}

/// Empty if it is missing or malformed. Like Kafka, accepts padding, line breaks and the standard base64 alphabet.
protocol::Bytes binary_member(const boost::json::object& jwk, std::string_view name) {
  std::string text(string_claim(jwk, name));
  std::erase_if(text, [](unsigned char c) { return std::isspace(c) != 0; });
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  return from_sasl_base64(text).value_or(protocol::Bytes());
}

JwkHandle key_from_parameters(const char* type, const JwkParameters& builder) {
  const CHandle<OSSL_PARAM, OSSL_PARAM_free> parameters(OSSL_PARAM_BLD_to_param(builder.get()));
  const CHandle<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (parameters && EVP_PKEY_fromdata_init(context.get()) == 1)
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
  return JwkHandle(key);
}

JwkHandle rsa_jwk(const boost::json::object& jwk) {
  constexpr int kModulusBitsMin = 2048;
  const BigNumber modulus = big_number(binary_member(jwk, "n"));
  const BigNumber exponent = big_number(binary_member(jwk, "e"));
  if (BN_num_bits(modulus.get()) < kModulusBitsMin || BN_num_bits(exponent.get()) < 2) return nullptr;
  const JwkParameters builder(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
  return key_from_parameters("RSA", builder);
}

/// Some providers write a coordinate with a sign byte, or without its leading zeros.
JwkHandle ec_jwk(const boost::json::object& jwk) {
  const std::string curve(string_claim(jwk, "crv"));
  if (curve != "P-256" && curve != "P-384" && curve != "P-521") return nullptr;
  const int size = (std::stoi(curve.substr(2)) + 7) / 8;
  std::vector<unsigned char> point(static_cast<std::size_t>(1 + 2 * size), POINT_CONVERSION_UNCOMPRESSED);
  if (BN_bn2binpad(big_number(binary_member(jwk, "x")).get(), point.data() + 1, size) < 0 ||
      BN_bn2binpad(big_number(binary_member(jwk, "y")).get(), point.data() + 1 + size, size) < 0)
    return nullptr;
  const JwkParameters builder(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.c_str(), 0);
  OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  return key_from_parameters("EC", builder);
}

JwkHandle edwards_jwk(const boost::json::object& jwk) {
  const std::string_view curve = string_claim(jwk, "crv");
  const protocol::Bytes x = binary_member(jwk, "x");
  if ((curve != "Ed25519" && curve != "Ed448") || x.empty()) return nullptr;
  const int type = curve == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519;
  return JwkHandle(EVP_PKEY_new_raw_public_key(type, nullptr, jws_octets(x), x.size()));
}

bool is_for_verification(const boost::json::object& jwk) {
  if (const std::string_view use = string_claim(jwk, "use"); !use.empty() && use != "sig") return false;
  const boost::json::value* const operations = jwk.if_contains("key_ops");
  if (operations == nullptr || !operations->is_array()) return true;
  return std::ranges::any_of(operations->get_array(), [](const boost::json::value& each) {
    return each.is_string() && each.get_string() == "verify";
  });
}

/// As in Kafka, "alg" does not restrict a key: providers label a key RS256 and sign with PS256 too.
std::optional<JsonWebKey> parse_jwk(const boost::json::object& jwk, bool with_secrets) {
  constexpr std::size_t kSecretBytesMin = 32;
  if (!is_for_verification(jwk)) return std::nullopt;
  const std::string_view type = string_claim(jwk, "kty");
  const std::string id(string_claim(jwk, "kid"));
  JsonWebKey key;
  if (type == "RSA") key = {id, JwkType::kRsa, rsa_jwk(jwk)};
  if (type == "EC") key = {id, JwkType::kEc, ec_jwk(jwk)};
  if (type == "OKP") key = {id, JwkType::kEdwards, edwards_jwk(jwk)};
  if (type == "oct" && with_secrets) key = {id, JwkType::kSecret, nullptr, binary_member(jwk, "k")};
  if (!key.public_key && key.secret.size() < kSecretBytesMin) return std::nullopt;
  return key;
}

bool verifies_hmac(const JsonWebKey& key, const JwsAlgorithm& algorithm, protocol::ByteView text,
                   protocol::ByteView signature) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  return HMAC(EVP_get_digestbyname(algorithm.digest), key.secret.data(), static_cast<int>(key.secret.size()),
              jws_octets(text), text.size(), mac.data(), &size) != nullptr &&
         key.secret.size() >= size && equal_secrets(std::as_bytes(std::span(mac).first(size)), signature);
}

/// A token has the two numbers side by side, and OpenSSL wants them in DER.
protocol::Bytes ecdsa_signature_as_der(protocol::ByteView signature) {
  const std::size_t half = signature.size() / 2;
  const CHandle<ECDSA_SIG, ECDSA_SIG_free> pair(ECDSA_SIG_new());
  ECDSA_SIG_set0(pair.get(), big_number(signature.first(half)).release(), big_number(signature.last(half)).release());
  protocol::Bytes der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), nullptr), 0)));
  auto* output = reinterpret_cast<unsigned char*>(der.data());
  i2d_ECDSA_SIG(pair.get(), &output);
  return der;
}

bool verifies_with_public_key(EVP_PKEY* key, const JwsAlgorithm& algorithm, protocol::ByteView text,
                              protocol::ByteView signature) {
  protocol::Bytes der;
  if (algorithm.type == JwkType::kEc) {
    const int bits = EVP_PKEY_get_bits(key);
    if (bits != algorithm.curve_bits || std::cmp_not_equal(signature.size(), (bits + 7) / 8 * 2)) return false;
    der = ecdsa_signature_as_der(signature);
    signature = der;
  }
  const CHandle<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  if (EVP_DigestVerifyInit_ex(context.get(), &options, algorithm.digest, nullptr, nullptr, key, nullptr) != 1)
    return false;
  if (algorithm.name.starts_with("PS") && (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) != 1 ||
                                           EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) != 1))
    return false;
  return EVP_DigestVerify(context.get(), jws_octets(signature), signature.size(), jws_octets(text), text.size()) == 1;
}

}  // namespace

std::optional<std::vector<JsonWebKey>> parse_jwks(std::string_view document, bool with_secrets) {
  boost::json::parse_options lenient;
  lenient.allow_trailing_commas = true;
  lenient.allow_invalid_utf8 = true;
  boost::system::error_code error;
  const boost::json::value root = boost::json::parse(document, error, {}, lenient);
  const boost::json::value* const listed = root.is_object() ? root.get_object().if_contains("keys") : nullptr;
  if (error || listed == nullptr || !listed->is_array()) return std::nullopt;
  std::vector<JsonWebKey> keys;
  for (const boost::json::value& item : listed->get_array()) {
    if (!item.is_object()) continue;
    if (auto key = parse_jwk(item.get_object(), with_secrets)) keys.push_back(*std::move(key));
  }
  ERR_clear_error();
  return keys;
}

bool is_jws_algorithm(std::string_view algorithm) {
  return std::ranges::count(kJwsAlgorithms, algorithm, &JwsAlgorithm::name) > 0;
}

bool verifies_jws(const JsonWebKey& key, std::string_view algorithm, std::string_view signed_text,
                  protocol::ByteView signature) {
  const auto* const known = std::ranges::find(kJwsAlgorithms, algorithm, &JwsAlgorithm::name);
  if (known == kJwsAlgorithms.end() || known->type != key.type || signature.empty()) return false;
  const protocol::ByteView text = protocol::as_bytes(signed_text);
  const bool valid = key.type == JwkType::kSecret
                         ? verifies_hmac(key, *known, text, signature)
                         : verifies_with_public_key(key.public_key.get(), *known, text, signature);
  ERR_clear_error();  // TLS on this thread must not take it for its own
  return valid;
}

}  // namespace braid::broker
