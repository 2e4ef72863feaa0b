#pragma once

#include <span>
#include <string_view>

namespace braid::broker {

/// A deliberate fault in one of the functions of safety_rules.h.
struct BrokenRule {
  int rule = 0;
  std::string_view description;
  bool is_tiered = false;  // the rule is one of tiered storage
};

std::span<const BrokenRule* const> broken_rules();

/// Activates one fault, or none.
void break_rule(const BrokenRule* fault);

}  // namespace braid::broker
