#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// The `ssl.*` and `sasl.*` keys as one listener or client sees them: each key is looked up under a list of prefixes,
/// most specific first, and then takes its default. Immutable.
class SecurityConfig {
 public:
  explicit SecurityConfig(const Config& config, std::vector<std::string> prefixes = {""});
  /// Prefers `listener.name.NAME.KEY` to `KEY`.
  static SecurityConfig for_listener(const Config& config, std::string_view listener);
  /// From a listener's view: prefers `listener.name.NAME.MECHANISM.KEY` to both.
  SecurityConfig for_mechanism(std::string_view mechanism) const;

  /// Null if the key is not set under any prefix.
  const ConfigEntry* find(std::string_view key) const;
  std::string_view text(std::string_view key) const;
  std::int64_t integer(std::string_view key) const;
  bool boolean(std::string_view key) const;
  std::vector<std::string_view> list(std::string_view key) const;

  /// Names the setting in force, where it was set and, unless it is secret, its value.
  Failure problem(std::string_view key, std::string_view why) const;

 private:
  std::shared_ptr<const Config> config_;
  std::vector<std::string> prefixes_;
};

}  // namespace braid::broker
