#pragma once

#include <string>
#include <string_view>

// Puts user names and passwords, which may contain any character, into the settings that have a syntax of their own.
namespace braid::broker {

/// A quoted string for `sasl.jaas.config`.
std::string quoted_for_jaas(std::string_view text);

/// A quoted value for `sasl.scram.bootstrap.users`.
std::string quoted_for_bootstrap_users(std::string_view text);

/// Appends text to the beginning of a key's value. The text is escaped if the key is one of those two, with or without
/// a prefix, and `value` ends inside quotes.
void append_to_setting(std::string_view key, std::string_view text, std::string& value);

}  // namespace braid::broker
