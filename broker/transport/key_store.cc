#include "broker/transport/key_store.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/value.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker {
namespace {

CHandle<BIO, BIO_free> bio_over(const std::string& content) {
  return CHandle<BIO, BIO_free>(BIO_new_mem_buf(content.data(), static_cast<int>(content.size())));
}

/// Restores the line breaks that PEM loses in a properties file.
std::string with_line_breaks(std::string_view pem) {
  constexpr std::string_view kDashes = "-----";
  constexpr std::size_t kLineBytes = 64;
  std::string text;
  for (bool in_label = false; !pem.empty(); in_label = !in_label) {
    std::string part(pem.substr(0, pem.find(kDashes)));
    pem.remove_prefix(std::min(pem.size(), part.size() + kDashes.size()));
    if (in_label) {
      text.append(kDashes).append(part).append(kDashes).push_back('\n');
      continue;
    }
    std::erase_if(part, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
    for (std::size_t at = 0; at < part.size(); at += kLineBytes) text.append(part, at, kLineBytes).push_back('\n');
  }
  return text;
}

OrProblem<StoreSource> read_store(const SecurityConfig& config, std::string_view path_key,
                                  std::string_view inline_key) {
  const std::string path(config.text(path_key));
  if (const std::string_view pem = config.text(inline_key); !pem.empty()) {
    if (!path.empty()) return config.problem(path_key, std::string("cannot be combined with ").append(inline_key));
    return StoreSource{inline_key, with_line_breaks(pem)};
  }
  if (path.empty()) return StoreSource{};
  TextFile file = load_text_file(path);
  if (!file.problem.empty()) return config.problem(path_key, file.problem);
  return StoreSource{path_key, std::move(file.text)};
}

OrProblem<KeyStore> parse_pem_certificates(const SecurityConfig& config, const StoreSource& source) {
  const auto input = bio_over(source.content);
  KeyStore store;
  std::string no_password;  // OpenSSL would otherwise prompt on the terminal
  while (X509* const next = PEM_read_bio_X509_AUX(input.get(), nullptr, nullptr, no_password.data()))
    store.certificates.emplace_back(next);
  const bool reached_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = take_openssl_error().message();
  if (!reached_end) return config.problem(source.key, "contains malformed PEM: " + reason);
  return store;
}

OrProblem<KeyStore> parse_pkcs12(const SecurityConfig& config, const StoreSource& source,
                                 std::string_view password_key) {
  const CHandle<PKCS12, PKCS12_free> file(d2i_PKCS12_bio(bio_over(source.content).get(), nullptr));
  if (!file) return config.problem(source.key, "is neither PEM nor PKCS12");
  const std::string password(config.text(password_key));
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool parsed = PKCS12_parse(file.get(), password.c_str(), &key, &own, &others) == 1;
  KeyStore store;
  store.private_key.reset(key);
  if (own != nullptr) store.certificates.emplace_back(own);
  while (X509* const next = sk_X509_shift(others)) store.certificates.emplace_back(next);
  sk_X509_free(others);
  if (parsed) return store;
  if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE)
    return config.problem(password_key, std::string("wrong password for ").append(config.text(source.key)));
  return config.problem(
      source.key,
      "cannot be decrypted; if it uses a legacy cipher such as RC2 or a separate key password, export "
      "it again with a current keytool");
}

OrProblem<KeyStore> parse_store(const SecurityConfig& config, const StoreSource& source, std::string_view type_key,
                                std::string_view password_key) {
  const std::string type = upper_case(config.text(type_key));
  if (type != "PEM" && type != "PKCS12" && type != "JKS") return config.problem(type_key, "must be PEM or PKCS12");
  if (source.key.ends_with(".location") && source.content.starts_with("\xFE\xED\xFE\xED")) {
    const std::string path(config.text(source.key));
    return config.problem(source.key, "JKS is not supported; convert it with: keytool -importkeystore -srckeystore " +
                                          path + " -destkeystore " + path + ".p12 -deststoretype PKCS12");
  }
  const bool is_pem = source.content.find("-----BEGIN ") != std::string::npos;
  TRY(KeyStore store, is_pem ? parse_pem_certificates(config, source) : parse_pkcs12(config, source, password_key));
  if (store.certificates.empty()) return config.problem(source.key, "contains no certificate");
  return store;
}

/// PKCS12 lists certificates in any order, unrelated ones included. Keeps the first and its issuers.
void reduce_to_chain(std::vector<Certificate>& certificates) {
  auto end = certificates.begin() + 1;
  for (; X509_self_signed(end[-1].get(), 0) != 1; ++end) {
    const auto issuer = std::find_if(end, certificates.end(), [&](const Certificate& candidate) {
      return X509_check_issued(candidate.get(), end[-1].get()) == X509_V_OK;
    });
    if (issuer == certificates.end()) break;
    std::iter_swap(end, issuer);
  }
  certificates.erase(end, certificates.end());
}

}  // namespace

OrProblem<StoreSources> read_stores(const SecurityConfig& config) {
  StoreSources sources;
  TRY(sources.chain, read_store(config, "ssl.keystore.location", "ssl.keystore.certificate.chain"));
  TRY(sources.private_key, read_store(config, "ssl.key.location", "ssl.keystore.key"));
  TRY(sources.trusted, read_store(config, "ssl.truststore.location", "ssl.truststore.certificates"));
  return sources;
}

OrProblem<KeyStore> parse_key_store(const SecurityConfig& config, const StoreSources& sources) {
  TRY(KeyStore store, parse_store(config, sources.chain, "ssl.keystore.type", "ssl.keystore.password"));
  if (store.private_key) {
    reduce_to_chain(store.certificates);
    return store;
  }
  const StoreSource& source = sources.private_key.key.empty() ? sources.chain : sources.private_key;
  std::string password(config.text("ssl.key.password"));
  store.private_key.reset(PEM_read_bio_PrivateKey(bio_over(source.content).get(), nullptr, nullptr, password.data()));
  if (store.private_key) return store;
  if (source.content.find("ENCRYPTED") != std::string::npos)
    return config.problem("ssl.key.password", "wrong password for the private key");
  return config.problem(source.key, "contains no private key");
}

OrProblem<KeyStore> parse_trust_store(const SecurityConfig& config, const StoreSource& source) {
  return parse_store(config, source, "ssl.truststore.type", "ssl.truststore.password");
}

}  // namespace braid::broker
