#include "broker/transport/key_store.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/transport/store_formats.h"

namespace braid::broker {
namespace {

constexpr std::string_view kKeyPassword = "ssl.key.password";
constexpr std::string_view kKeyStorePassword = "ssl.keystore.password";

Outcome<StoreSource> read_store(const SecurityConfig& config, std::string_view path_key, std::string_view inline_key) {
  const std::string path(config.text(path_key));
  if (const std::string_view pem = config.text(inline_key); !pem.empty()) {
    if (!path.empty()) return config.problem(path_key, std::string("cannot be combined with ").append(inline_key));
    return StoreSource{inline_key, std::string(pem)};
  }
  if (path.empty()) return StoreSource{};
  TextFile file = load_text_file(path, kStoreBytesMax);
  if (!file.problem.empty()) return config.problem(path_key, file.problem);
  return StoreSource{path_key, std::move(file.text)};
}

Outcome<StoreEntries> open_store(const SecurityConfig& config, const StoreSource& source, std::string_view type_key,
                                 std::string_view password_key, StoreCipher& cipher) {
  const std::string type = upper_case(config.text(type_key));
  if (type != "PEM" && type != "PKCS12" && type != "JKS" && type != "JCEKS")
    return config.problem(type_key, "must be PEM or PKCS12, JKS or JCEKS");
  const std::string password(config.text(password_key));
  ParsedStore parsed = parse_store(source.content, password, cipher);
  if (parsed.has_error()) return config.problem(source.key, parsed.error().message);
  if (parsed->has_value()) return std::move(**parsed);
  const std::string path(source.key.ends_with(".location") ? config.text(source.key) : source.key);
  return config.problem(password_key, password.empty() ? path + " is encrypted"
                                                       : "wrong password for " + path + ", or the file was altered");
}

/// Java keeps the keys of a store in a HashMap of 16 buckets, and presents the first suitable one.
std::uint32_t java_bucket(const KeyEntry& key) {
  std::uint32_t hash = 0;
  for (const char c : key.alias)
    hash = 31 * hash + static_cast<std::uint32_t>(std::tolower(static_cast<unsigned char>(c)));
  return (hash ^ (hash >> 16)) % 16;
}

/// keytool ignores the key password when it writes PKCS12, so the store's password is tried too.
Outcome<PrivateKey> unlock_key(const SecurityConfig& config, const StoreSource& source, const KeyEntry& entry,
                               StoreCipher& cipher) {
  const bool has_own = !config.text(kKeyPassword).empty();
  for (const std::string_view key : {kKeyPassword, kKeyStorePassword}) {
    if (key == kKeyPassword && !has_own) continue;
    Outcome<PrivateKey> opened = cipher.open_key(entry, std::string(config.text(key)));
    if (opened.has_error()) return config.problem(source.key, opened.error().message);
    if (*opened) return opened;
  }
  return config.problem(kKeyPassword,
                        has_own ? "wrong password for the private key" : "the private key has a password of its own");
}

/// Empty if no certificate of the store belongs to the key.
std::vector<Certificate> chain_of_key(const PrivateKey& key, KeyEntry& entry, const StoreEntries& store) {
  const auto matches = [&](const Certificate& each) { return X509_check_private_key(each.get(), key.get()) == 1; };
  if (!entry.chain.empty() && matches(entry.chain.front())) return std::move(entry.chain);
  for (const auto* const certificates : {&store.untrusted, &store.trusted})
    if (const auto own = std::ranges::find_if(*certificates, matches); own != certificates->end())
      return chain_in_store(*own, store);
  return {};
}

Outcome<> add_separate_key(const SecurityConfig& config, const StoreSource& source, StoreEntries& store) {
  ParsedStore parsed = parse_pem_store(source.content);
  if (parsed.has_error()) return config.problem(source.key, parsed.error().message);
  store.keys = std::move((*parsed)->keys);
  for (KeyEntry& entry : store.keys) {
    entry.chain.clear();
    for (const Certificate& certificate : store.trusted) entry.chain.push_back(share_certificate(certificate));
  }
  return {};
}

bool has_certificate(const StoreEntries& store) {
  return !store.trusted.empty() || !store.untrusted.empty() ||
         std::ranges::any_of(store.keys, [](const KeyEntry& key) { return !key.chain.empty(); });
}

}  // namespace

Outcome<StoreSources> read_stores(const SecurityConfig& config) {
  StoreSources sources;
  TRY(sources.chain, read_store(config, "ssl.keystore.location", "ssl.keystore.certificate.chain"));
  TRY(sources.private_key, read_store(config, "ssl.key.location", "ssl.keystore.key"));
  TRY(sources.trusted, read_store(config, "ssl.truststore.location", "ssl.truststore.certificates"));
  return sources;
}

Outcome<std::vector<TlsIdentity>> parse_key_store(const SecurityConfig& config, const StoreSources& sources) {
  StoreCipher cipher;
  TRY(StoreEntries store, open_store(config, sources.chain, "ssl.keystore.type", kKeyStorePassword, cipher));
  if (!has_certificate(store)) return config.problem(sources.chain.key, "contains no certificate");
  // A listener with a PKCS12 or JKS store of its own ignores the separate key of a PEM store that others use.
  const bool is_pem = sources.chain.content.find("-BEGIN ") != std::string::npos;
  const bool is_separate = !sources.private_key.key.empty() && (is_pem || store.keys.empty());
  const StoreSource& key_source = is_separate ? sources.private_key : sources.chain;
  if (is_separate) {
    TRY_DO(add_separate_key(config, key_source, store));
  }
  if (store.keys.empty()) return config.problem(key_source.key, "contains no private key");
  std::ranges::stable_sort(store.keys, {}, java_bucket);
  std::vector<TlsIdentity> identities;
  for (KeyEntry& entry : store.keys) {
    TRY(PrivateKey key, unlock_key(config, key_source, entry, cipher));
    std::vector<Certificate> chain = chain_of_key(key, entry, store);
    if (!chain.empty()) identities.push_back({std::move(key), std::move(chain)});
  }
  if (identities.empty()) return config.problem(sources.chain.key, "the private key does not match the certificate");
  return identities;
}

Outcome<std::vector<Certificate>> parse_trust_store(const SecurityConfig& config, const StoreSource& source) {
  StoreCipher cipher;
  TRY(StoreEntries store, open_store(config, source, "ssl.truststore.type", "ssl.truststore.password", cipher));
  if (!has_certificate(store)) return config.problem(source.key, "contains no certificate");
  const auto warn = [&](std::string_view text) {
    log(LogLevel::kWarning, "security", config.problem(source.key, text).message);
  };
  if (store.trusted.empty() && store.keys.empty()) {
    // Java finds nothing in such a file and rejects every peer. With no key in it, it holds nobody's chain.
    warn("marks no certificate as trusted and has no private key, so all are trusted; Kafka would trust none");
    return std::move(store.untrusted);
  }
  std::vector<Certificate> trusted = std::move(store.trusted);
  const bool has_trusted_entries = !trusted.empty();
  for (const KeyEntry& key : store.keys)
    if (key.encrypted && !key.chain.empty()) trusted.push_back(share_certificate(key.chain.front()));
  if (has_trusted_entries) return trusted;
  const std::string advice = "; add the authority with keytool -importcert, or use a PEM file";
  if (trusted.empty()) return config.problem(source.key, "has no trusted entry" + advice);
  warn("has no trusted entry, so only the certificates of its keys are trusted and not their issuers" + advice);
  return trusted;
}

}  // namespace braid::broker
