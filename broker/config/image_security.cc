#include "broker/config/image_security.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "broker/config/config_file.h"
#include "broker/config/credential_quoting.h"
#include "broker/config/file_url.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kJaasFileSetting = "java.security.auth.login.config";
/// Bitnami's script copies the mounted files from the first directory to one of the others, and generates the rest.
constexpr std::array<std::string_view, 3> kBitnamiConfigDirectories = {
    "/bitnami/kafka/config/", "/opt/bitnami/kafka/config/", "/opt/bitnami/kafka/conf/"};

/// The path relative to Bitnami's configuration directory. Empty if the file is elsewhere.
std::string name_in_bitnami_directory(std::string_view location) {
  if (location.starts_with('=')) location.remove_prefix(1);  // tells Java to read no other JAAS file
  const std::string path = std::filesystem::path(path_of_location(location)).lexically_normal();
  for (const std::string_view directory : kBitnamiConfigDirectories)
    if (path.starts_with(directory)) return path.substr(directory.size());
  return {};
}

/// A listener's or mechanism's name as it appears in a key.
std::string as_key_part(std::string_view name) {
  std::string part(name);
  for (char& c : part) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return part;
}

bool image_file_exists(const std::string& path) {
  std::error_code ignored;  // whoever opens the file reports why it is unreadable
  return std::filesystem::exists(path, ignored);
}

/// Bitnami separates users and passwords with commas, semicolons or blanks.
std::vector<std::string> split_accounts(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find_first_of(",; \t\n"));
    text.remove_prefix(std::min(item.size() + 1, text.size()));
    if (!item.empty()) items.emplace_back(item);
  }
  return items;
}

class ImageSecurity {
 public:
  ImageSecurity(const ImageVariables& variables, const std::string& root, LoadedConfig& loaded)
      : variables_(variables),
        root_(root),
        loaded_(loaded),
        config_(loaded.config),
        listeners_(plan_listeners(loaded.config, "localhost").listeners) {}

  void derive() {
    find_files_of_bitnami_script();
    if (std::ranges::any_of(listeners_, [](const ListenerSettings& each) { return each.security.tls; })) {
      derive_client_auth();
      derive_from_secrets();
      derive_from_bitnami_stores();
    } else {
      warn_of_unused({"ssl.keystore.filename", "tls.client.auth", "tls.type"}, "TLS");
    }
    if (std::ranges::any_of(listeners_, [](const ListenerSettings& each) { return each.security.sasl; })) {
      derive_accounts();
    } else {
      warn_of_unused({"client.users", "client.users.file", "client.passwords", "client.passwords.file"}, "SASL");
    }
  }

 private:
  using Passwords = std::map<std::string, std::string>;  // by user

  /// Someone who sets these variables may believe that the broker is protected.
  void warn_of_unused(std::initializer_list<std::string_view> names, const char* feature) {
    for (const std::string_view name : names)
      if (const ConfigEntry* const variable = variables_.find(name))
        loaded_.notices.add({true, variable->where, std::string("is ignored, because no listener uses ") + feature});
  }

  /// The variable, with the content of the file as its value.
  std::optional<ConfigEntry> read_secret(ConfigEntry variable, const std::string& path) {
    const TextFile file = load_text_file(path);
    if (!file.problem.empty()) {
      loaded_.problems.add(variable.where + ": " + file.problem);
      return std::nullopt;
    }
    variable.value = trimmed(file.text);
    return variable;
  }

  /// Bitnami reads NAME from the file that NAME_FILE names.
  std::optional<ConfigEntry> bitnami_variable(const std::string& name, std::string_view older_name = {}) {
    if (const ConfigEntry* const file = variables_.find(name + ".file")) return read_secret(*file, file->value);
    for (const std::string_view each : {std::string_view(name), older_name})
      if (const ConfigEntry* const variable = variables_.find(each)) return *variable;
    return std::nullopt;
  }

  bool has_key_ending_with(std::string_view end) const {
    return std::ranges::any_of(config_.entries(), [end](const auto& named) {
      return named.first == end || (named.first.starts_with("listener.name.") && named.first.ends_with(end));
    });
  }

  void derive_client_auth() {
    if (const ConfigEntry* const all = variables_.find("tls.client.auth"))
      derive_key(config_, "ssl.client.auth", all->value, *all);
    for (const ListenerSettings& listener : listeners_) {
      const std::string name = as_key_part(listener.name);
      std::string dotted = name;
      std::ranges::replace(dotted, '_', '.');
      if (const ConfigEntry* const own = variables_.find("tls." + dotted + ".client.auth"))
        derive_key(config_, "listener.name." + name + ".ssl.client.auth", own->value, *own);
    }
  }

  /// Apache's and Confluent's variables name files in one directory.
  void derive_from_secrets() {
    const std::string secrets = root_ + "/etc/kafka/secrets/";
    const bool verifies_clients = !equal_ignoring_case(config_.text("ssl.client.auth"), "none");
    for (const std::string prefix : {"ssl.keystore.", "ssl.key.", "ssl.truststore."}) {
      // Those images look for the trust store only if they need it.
      const auto is_used = [&](const ConfigEntry* variable) {
        return variable != nullptr &&
               (prefix != "ssl.truststore." || verifies_clients || image_file_exists(secrets + variable->value));
      };
      if (const ConfigEntry* const store = variables_.find(prefix + "filename"); is_used(store))
        derive_key(config_, prefix + "location", secrets + store->value, *store);
      const ConfigEntry* const credentials = variables_.find(prefix + "credentials");
      if (!is_used(credentials) || config_.given(prefix + "password")) continue;
      if (const auto password = read_secret(*credentials, secrets + credentials->value))
        derive_key(config_, prefix + "password", password->value, *password);
    }
  }

  /// Settings can name files that only Bitnami's script would have copied or generated.
  void find_files_of_bitnami_script() {
    Config corrected;
    for (const auto& [key, given] : config_.entries()) {
      ConfigEntry entry = given;
      const bool names_file = key == kJaasFileSetting || key.ends_with(".location");
      const std::string name = names_file ? name_in_bitnami_directory(trimmed(entry.value)) : "";
      if (!name.empty() && !image_file_exists(root_ + entry.value)) {
        if (std::string found = find_bitnami_file(name); !found.empty()) {
          entry.value = std::move(found);
        } else if (name == "kafka_jaas.conf" && has_account_variables()) {
          loaded_.notices.add(
              {true, entry.where, "names Bitnami's generated JAAS file; the users' variables replace it"});
          continue;
        }
      }
      corrected.set(std::move(entry));
    }
    config_ = std::move(corrected);
  }

  bool has_account_variables() const {
    constexpr auto kNames = std::to_array<std::string_view>({"client.users", "client.users.file", "client.passwords",
                                                             "client.passwords.file", "broker.user", "broker.password",
                                                             "inter.broker.password", "inter.broker.password.file"});
    return std::ranges::any_of(kNames, [this](std::string_view name) { return variables_.find(name) != nullptr; });
  }

  /// Empty if the file is in none of Bitnami's directories.
  std::string find_bitnami_file(const std::string& name) const {
    for (const std::string_view directory : kBitnamiConfigDirectories) {
      std::string path = root_;
      if (image_file_exists(path.append(directory).append(name))) return path;
    }
    return {};
  }

  void derive_from_bitnami_stores() {
    const ConfigEntry* const type = variables_.find("tls.type");
    const bool is_pem = type != nullptr && equal_ignoring_case(type->value, "PEM");
    const std::string extension = is_pem ? "pem" : "jks";
    const ConfigEntry origin{{}, {}, ConfigOrigin::kEnvironment, "Bitnami's certificate directory"};
    const auto derive_location = [&](const std::string& key, const std::string& name) {
      const std::string path = find_bitnami_file("certs/" + name);
      if (!path.empty()) derive_key(config_, key, path, origin);
      return !path.empty();
    };
    if (const ConfigEntry* const trusted = variables_.find("tls.truststore.file"))
      derive_key(config_, "ssl.truststore.location", trusted->value, *trusted);
    const bool has_key_store = config_.given("ssl.keystore.location") || config_.given("ssl.keystore.key");
    if (!has_key_store && derive_location("ssl.keystore.location", "kafka.keystore." + extension)) {
      if (is_pem) derive_location("ssl.key.location", "kafka.keystore.key");
      derive_location("ssl.truststore.location", "kafka.truststore." + extension);
      derive_key(config_, "ssl.client.auth", "required", origin);
    }
    const auto password = bitnami_variable("certificate.password");
    if (!password) return;
    derive_key(config_, "ssl.key.password", password->value, *password);
    if (is_pem) return;
    derive_key(config_, "ssl.keystore.password", password->value, *password);
    derive_key(config_, "ssl.truststore.password", password->value, *password);
  }

  /// The users' variable defaults to `user`. Bitnami's well-known default password is deliberately not copied.
  Passwords read_accounts(const std::optional<ConfigEntry>& users, const std::optional<ConfigEntry>& passwords) {
    if (!passwords) return {};
    const std::vector<std::string> names = split_accounts(users ? users->value : "user");
    const std::vector<std::string> secrets = split_accounts(passwords->value);
    if (names.size() != secrets.size())
      loaded_.problems.add(passwords->where + " must have one password for each user, but has " +
                           std::to_string(secrets.size()) + " for " + std::to_string(names.size()));
    Passwords accounts;
    for (std::size_t i = 0; i < std::min(names.size(), secrets.size()); ++i) accounts[names[i]] = secrets[i];
    return accounts;
  }

  void derive_accounts() {
    const auto users = bitnami_variable("client.users", "broker.user");
    const auto passwords = bitnami_variable("client.passwords", "broker.password");
    const auto broker_password = bitnami_variable("inter.broker.password");
    const Passwords clients = read_accounts(users, passwords);
    Passwords brokers;
    if (broker_password) {
      const auto broker_user = bitnami_variable("inter.broker.user");
      brokers[broker_user ? broker_user->value : "user"] = broker_password->value;
    }
    const bool has_jaas =
        has_key_ending_with("sasl.jaas.config") || has_key_ending_with("java.security.auth.login.config");
    if (!passwords && !has_jaas && !config_.given("sasl.scram.bootstrap.users")) report_missing_passwords(users);
    if (!passwords && !broker_password) return;

    const ConfigEntry& origin = passwords ? *passwords : *broker_password;
    derive_key(config_, "sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", origin);
    const std::string between_brokers = inter_broker_listener(config_);
    for (const ListenerSettings& listener : listeners_)
      if (listener.security.sasl)
        derive_jaas(listener.name, clients, listener.name == between_brokers ? brokers : Passwords{}, origin);
    derive_scram_users(clients, brokers, origin);
  }

  void report_missing_passwords(const std::optional<ConfigEntry>& users) {
    const ConfigEntry* const listeners = config_.find("listeners");
    if (users) {
      loaded_.problems.add(users->where + " needs KAFKA_CLIENT_PASSWORDS; there is no default password");
    } else if (listeners != nullptr && listeners->where.find("KAFKA_CFG_") != std::string::npos) {
      loaded_.notices.add({true, "KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS",
                           "are not set, and Bitnami's default user is not created"});
    }
  }

  std::vector<std::string_view> mechanisms_of(const std::string& listener) const {
    const ConfigEntry* const own = config_.find("listener.name." + as_key_part(listener) + ".sasl.enabled.mechanisms");
    return own != nullptr ? split_list(own->value) : config_.list("sasl.enabled.mechanisms");
  }

  void derive_jaas(const std::string& listener, Passwords accounts, const Passwords& brokers,
                   const ConfigEntry& origin) {
    const std::string prefix = "listener.name." + as_key_part(listener) + ".";
    if (config_.given("java.security.auth.login.config") || config_.given("sasl.jaas.config") ||
        config_.given(prefix + "sasl.jaas.config")) {
      loaded_.notices.add({true, origin.where, "adds no PLAIN users to " + listener + ", which has JAAS settings"});
      return;
    }
    std::string login;
    for (const auto& [user, password] : brokers) {
      login.append(" username=").append(quoted_for_jaas(user)).append(" password=").append(quoted_for_jaas(password));
      accounts[user] = password;
    }
    for (const std::string_view mechanism : mechanisms_of(listener)) {
      if (mechanism != "PLAIN" && !mechanism.starts_with("SCRAM-")) continue;
      std::string jaas = "org.apache.kafka.common.security.";
      jaas.append(mechanism == "PLAIN" ? "plain.Plain" : "scram.Scram").append("LoginModule required").append(login);
      if (mechanism == "PLAIN")
        for (const auto& [user, password] : accounts)
          jaas.append(" ").append(quoted_for_jaas("user_" + user)).append("=").append(quoted_for_jaas(password));
      derive_key(config_, prefix + as_key_part(mechanism) + ".sasl.jaas.config", jaas + ";", origin);
    }
  }

  void derive_scram_users(const Passwords& clients, const Passwords& brokers, const ConfigEntry& origin) {
    std::string items;
    for (const std::string_view mechanism : {"SCRAM-SHA-256", "SCRAM-SHA-512"}) {
      const auto offers_it = [&](const ListenerSettings& listener) {
        return listener.security.sasl && std::ranges::count(mechanisms_of(listener.name), mechanism) > 0;
      };
      if (std::ranges::none_of(listeners_, offers_it)) continue;
      Passwords accounts = config_.text("sasl.mechanism.inter.broker.protocol") == mechanism ? brokers : Passwords{};
      accounts.insert(clients.begin(), clients.end());
      for (const auto& [user, password] : accounts) {
        items.append(items.empty() ? "" : ",")
            .append(mechanism)
            .append("=[name=")
            .append(quoted_for_bootstrap_users(user));
        items.append(",password=").append(quoted_for_bootstrap_users(password)).append("]");
      }
    }
    if (!items.empty()) derive_key(config_, "sasl.scram.bootstrap.users", items, origin);
  }

  const ImageVariables& variables_;
  const std::string& root_;
  LoadedConfig& loaded_;
  Config& config_;
  const std::vector<ListenerSettings> listeners_;
};

}  // namespace

void derive_image_security(const ImageVariables& variables, const std::string& root, LoadedConfig& loaded) {
  ImageSecurity(variables, root, loaded).derive();
}

}  // namespace braid::broker
