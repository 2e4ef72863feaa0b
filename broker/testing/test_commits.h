#pragma once

#include <cstdint>
#include <string_view>

#include "broker/testing/test_groups.h"

/// Offset commits to a TestNode.
namespace braid::broker {

struct Committing {
  std::int16_t version = 9;
  std::string_view topic = "t";
  std::int32_t partition = 0;
  Uuid id{};
  std::string_view group = "g";
  std::string_view metadata = "m";
  std::int64_t retention_time_ms = -1;
  Membership as{};
};

ErrorCode commit(TestNode& node, std::int64_t offset, const Committing& how = {});

}  // namespace braid::broker
