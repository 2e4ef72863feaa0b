#include "broker/config/config_providers.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>
#include <system_error>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/excerpt.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kProviderClass = "class";
constexpr std::string_view kAllowedPaths = "param.allowed.paths";
constexpr std::string_view kAllowedVariables = "param.allowlist.pattern";

std::string provider_key(std::string_view provider, std::string_view suffix) {
  return std::string("config.providers.").append(provider).append(".").append(suffix);
}

std::string provider_setting(const Config& config, std::string_view provider, std::string_view suffix) {
  const ConfigEntry* const entry = config.find(provider_key(provider, suffix));
  return entry != nullptr ? entry->value : std::string();
}

/// The parts of a placeholder, and the parameter with which its provider restricts them. Empty allows everything.
struct ProviderLookup {
  std::string path;
  std::string key;
  std::string allowed;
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
  if (const std::string problem = provider_path_problem(lookup.path, lookup.allowed); !problem.empty())
    return {{}, problem};
  const ConfigFile file = load_config_file(lookup.path);
  if (!file.problem.empty()) return {{}, file.problem};
  const auto last = std::ranges::find(file.entries.rbegin(), file.entries.rend(), lookup.key, &ConfigEntry::key);
  if (last == file.entries.rend()) return {{}, excerpt(lookup.path).append(" has no key ").append(excerpt(lookup.key))};
  return {last->value, {}};
}

TextFile provide_file(const ProviderLookup& lookup) {
  const std::string path = lookup.path + "/" + lookup.key;
  if (const std::string problem = provider_path_problem(path, lookup.allowed); !problem.empty()) return {{}, problem};
  TextFile file = load_text_file(path);
  if (file.text.ends_with('\n')) file.text.pop_back();
  return file;
}

TextFile provide_variable(const ProviderLookup& lookup) {
  if (!lookup.path.empty()) return {{}, "the placeholder of an environment variable must not have a path"};
  if (!lookup.allowed.empty() && !RE2::FullMatch(lookup.key, RE2(lookup.allowed, RE2::Quiet)))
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

/// Provided text is not searched for further placeholders.
TextFile expand_placeholders(std::string_view rest, const ProvidersByName& providers, const Config& config) {
  TextFile expanded;
  while (true) {
    const std::size_t begin = rest.find("${");
    const std::size_t end = rest.find('}', begin);
    if (end == std::string_view::npos) break;
    std::string_view inner = rest.substr(begin + 2, end - begin - 2);
    const auto provider = providers.find(inner.substr(0, inner.find(':')));
    if (provider == providers.end() || provider->first == inner) {
      expanded.text.append(rest.substr(0, begin + 2));
      rest.remove_prefix(begin + 2);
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
    expanded.text.append(rest.substr(0, begin)).append(provided.text);
    rest.remove_prefix(end + 1);
  }
  expanded.text.append(rest);
  return expanded;
}

}  // namespace

void resolve_config_providers(Config& config, ConfigProblems& problems) {
  constexpr std::string_view kKey = "config.providers";
  if (!config.given(kKey)) return;
  const Config original = config;
  ProvidersByName providers;
  for (const std::string_view name : original.list(kKey)) {
    const std::string wanted = provider_setting(original, name, kProviderClass);
    const auto* const found = std::ranges::find(kProviderClasses, std::string_view(wanted), &ProviderClass::name);
    if (found == kProviderClasses.end())
      return problems.add(
          problem_with(original, kKey,
                       provider_key(excerpt(name), kProviderClass) +
                           " must be Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider"));
    providers.emplace(name, found);
  }
  for (const auto& [key, entry] : original.entries()) {
    const TextFile expanded = expand_placeholders(entry.value, providers, original);
    if (expanded.problem.empty()) {
      config.set({key, std::string(trimmed(expanded.text)), entry.origin, entry.where});
    } else {
      problems.add(problem_text(entry, expanded.problem));
    }
  }
}

bool is_config_provider_key(const Config& config, std::string_view key) {
  for (const std::string_view name : config.list("config.providers"))
    for (const std::string_view suffix : {kProviderClass, kAllowedPaths, kAllowedVariables})
      if (key == provider_key(name, suffix)) return true;
  return false;
}

}  // namespace braid::broker
