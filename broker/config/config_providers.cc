#include "broker/config/config_providers.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "broker/config/config_file.h"
#include "broker/config/credential_quoting.h"
#include "broker/config/excerpt.h"
#include "broker/config/java_regex.h"
#include "broker/config/text_encoding.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kProviderClass = "class";
constexpr std::string_view kAllowedPaths = "param.allowed.paths";
constexpr std::string_view kAllowedVariables = "param.allowlist.pattern";

std::string provider_key(std::string_view provider, std::string_view suffix) {
  return std::string("config.providers.").append(provider).append(".").append(suffix);
}

std::optional<std::string> provider_setting(const Config& config, std::string_view provider, std::string_view suffix) {
  const ConfigEntry* const entry = config.find(provider_key(provider, suffix));
  return entry != nullptr ? std::optional(entry->value) : std::nullopt;
}

/// The parts of a placeholder, and the parameter with which its provider restricts them.
struct ProviderLookup {
  std::string path;
  std::string key;
  std::optional<std::string> allowed;
};

/// Empty if the file may be read.
std::string provider_path_problem(const std::string& path, std::string_view allowed) {
  const auto contains_it = [&](std::string_view directory) {
    std::error_code error;
    const std::filesystem::path relative = std::filesystem::relative(path, directory, error);
    return !error && !relative.empty() && *relative.begin() != "..";
  };
  if (allowed.empty() || std::ranges::any_of(split_list(allowed), contains_it)) return {};
  return excerpt(path) + " is not in the provider's allowed.paths";
}

TextFile provide_property(const ProviderLookup& lookup) {
  if (const std::string problem = provider_path_problem(lookup.path, lookup.allowed.value_or("")); !problem.empty())
    return {{}, problem};
  const ConfigFile file = load_config_file(lookup.path);
  if (!file.problem.empty()) return {{}, file.problem};
  const auto last = std::ranges::find(file.entries.rbegin(), file.entries.rend(), lookup.key, &ConfigEntry::key);
  if (last == file.entries.rend()) return {{}, excerpt(lookup.path).append(" has no key ").append(excerpt(lookup.key))};
  return {last->value, {}};
}

TextFile provide_file(const ProviderLookup& lookup) {
  const std::string path = lookup.path + "/" + lookup.key;
  if (const std::string problem = provider_path_problem(path, lookup.allowed.value_or("")); !problem.empty())
    return {{}, problem};
  TextFile file = load_text_file(path);
  file.text = std::string(without_byte_order_mark(file.text));
  if (file.text.ends_with('\n')) file.text.resize(file.text.size() - (file.text.ends_with("\r\n") ? 2 : 1));
  return file;
}

TextFile provide_variable(const ProviderLookup& lookup) {
  if (!lookup.path.empty()) return {{}, "the placeholder of an environment variable must not have a path"};
  const JavaRegex allowed(lookup.allowed.value_or(".*"));
  if (!allowed.problem().empty()) return {{}, "the provider's allowlist.pattern: " + allowed.problem()};
  if (!allowed.matches(lookup.key).value_or(false))
    return {{}, excerpt(lookup.key) + " does not match the provider's allowlist.pattern"};
  const char* const value = std::getenv(lookup.key.c_str());
  if (value == nullptr) return {{}, excerpt(lookup.key) + " is not set in the environment"};
  return {value, {}};
}

struct ProviderClass {
  std::string_view name;
  std::string_view parameter;
  TextFile (*provide)(const ProviderLookup&);
};

constexpr std::array kProviderClasses{
    ProviderClass{"org.apache.kafka.common.config.provider.FileConfigProvider", kAllowedPaths, provide_property},
    ProviderClass{"org.apache.kafka.common.config.provider.DirectoryConfigProvider", kAllowedPaths, provide_file},
    ProviderClass{"org.apache.kafka.common.config.provider.EnvVarConfigProvider", kAllowedVariables, provide_variable}};

using ProvidersByName = std::map<std::string_view, const ProviderClass*>;

/// Whether `${inner}` looks like a reference for a provider, a shell or a template, and not like part of a password.
bool looks_like_placeholder(std::string_view inner) {
  const std::size_t name = inner.find_first_not_of("{ ");
  return name != std::string_view::npos && inner.find_first_of("\"\n") == std::string_view::npos &&
         (std::isalpha(static_cast<unsigned char>(inner[name])) != 0 || inner[name] == '_' || inner[name] == '$');
}

/// Provided text is not searched for further placeholders, and cannot end the quotes around its placeholder.
TextFile expand_placeholders(const ConfigEntry& entry, const ProvidersByName& providers, const Config& config) {
  const ConfigKey* const key = find_setting(entry.key).key;
  TextFile expanded;
  std::string_view rest = entry.value;
  while (true) {
    const std::size_t begin = rest.find("${");
    const std::size_t end = rest.find('}', begin);
    if (end == std::string_view::npos) break;
    std::string_view inner = rest.substr(begin + 2, end - begin - 2);
    const auto provider = providers.find(inner.substr(0, inner.find(':')));
    if (provider == providers.end() || provider->first == inner) {
      const std::string_view innermost =
          inner.substr(inner.rfind("${") == std::string::npos ? 0 : inner.rfind("${") + 2);
      if (key != nullptr && key->sensitive && (looks_like_placeholder(inner) || looks_like_placeholder(innermost)))
        return {{},
                "contains a ${...} placeholder that no provider in config.providers resolves, and whose own text would "
                "become the secret"};
      expanded.text.append(rest.substr(0, end + 1));
      rest.remove_prefix(end + 1);
      continue;
    }
    inner.remove_prefix(provider->first.size() + 1);
    ProviderLookup lookup{
        {}, std::string(inner), provider_setting(config, provider->first, provider->second->parameter)};
    if (const std::size_t colon = inner.find(':'); colon != std::string_view::npos) {
      lookup.path = inner.substr(0, colon);
      lookup.key = inner.substr(colon + 1);
    }
    TextFile provided = provider->second->provide(lookup);
    if (!provided.problem.empty()) return provided;
    append_to_setting(entry.key, provided.text, expanded.text.append(rest.substr(0, begin)));
    rest.remove_prefix(end + 1);
  }
  expanded.text.append(rest);
  return expanded;
}

}  // namespace

void resolve_config_providers(Config& config, ConfigProblems& problems) {
  constexpr std::string_view kKey = "config.providers";
  ProvidersByName providers;
  for (const std::string_view name : config.list(kKey)) {
    const std::string wanted = provider_setting(config, name, kProviderClass).value_or("");
    const auto* const found = std::ranges::find(kProviderClasses, std::string_view(wanted), &ProviderClass::name);
    if (found == kProviderClasses.end())
      return problems.add(
          problem_with(config, kKey,
                       provider_key(excerpt(name), kProviderClass) +
                           " must be Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider"));
    providers.emplace(name, found);
  }
  std::vector<ConfigEntry> resolved;
  for (const auto& [key, entry] : config.entries()) {
    if (entry.value.find("${") == std::string::npos) continue;
    const TextFile expanded = expand_placeholders(entry, providers, config);
    if (expanded.problem.empty()) {
      resolved.push_back({key, std::string(trimmed(expanded.text)), entry.origin, entry.where});
    } else {
      problems.add(problem_text(entry, expanded.problem));
    }
  }
  for (ConfigEntry& entry : resolved) config.set(std::move(entry));
}

bool is_config_provider_key(const Config& config, std::string_view key) {
  for (const std::string_view name : config.list("config.providers"))
    for (const std::string_view suffix : {kProviderClass, kAllowedPaths, kAllowedVariables})
      if (key == provider_key(name, suffix)) return true;
  return false;
}

}  // namespace braid::broker
