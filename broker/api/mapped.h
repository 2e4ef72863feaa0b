#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include "broker/runtime/request_hash.h"
#include "protocol/base/arena.h"

namespace braid::broker {

/// What `tell` makes of each of `asked`, in order, as an array of the arena. Empty when the arena has no room for it,
/// which its exhausted() says: such a request has no answer.
template <class Asked, class Tell>
auto mapped(protocol::Arena& arena, std::span<Asked> asked, Tell tell) {
  using Told = std::invoke_result_t<Tell, Asked&>;
  const std::span<Told> told = arena.array<Told>(asked.size());
  for (std::size_t i = 0; i < told.size(); ++i) told[i] = tell(asked[i]);
  return told;
}

/// Partitions that are asked about, each once: whoever adds up what it is told counts none twice. Of the arena, as
/// above.
inline std::span<const std::int32_t> distinct(protocol::Arena& arena, std::span<const std::int32_t> indexes) {
  const std::span<std::int32_t> kept = arena.array<std::int32_t>(indexes.size());
  if (kept.size() < indexes.size()) return {};
  RequestSet<std::int32_t> seen;
  std::size_t count = 0;
  for (const std::int32_t index : indexes)
    if (seen.insert(index).second) kept[count++] = index;
  return kept.first(count);
}

}  // namespace braid::broker
