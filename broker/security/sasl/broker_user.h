#pragma once

#include <string_view>

// With inter.broker.user.enable, each broker process generates a SCRAM password, stores its credential in the metadata,
// and logs in to the others under a name of its own. All these names have the same principal.

namespace braid::broker {

inline constexpr std::string_view kBrokerUserKey = "inter.broker.user.enable";
inline constexpr std::string_view kBrokerUser = "__broker";
/// The node id follows it.
inline constexpr std::string_view kBrokerLoginPrefix = "__broker-";

inline bool is_broker_login(std::string_view name) { return name.starts_with(kBrokerLoginPrefix); }

}  // namespace braid::broker
