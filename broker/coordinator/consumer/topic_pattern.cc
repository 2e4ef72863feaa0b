#include "broker/coordinator/consumer/topic_pattern.h"

#include <re2/re2.h>

#include "broker/config/re2j_syntax.h"
#include "broker/coordinator/consumer/limits.h"

namespace braid::broker {

ResolvedPattern resolve_pattern(const std::string& pattern, std::span<const std::string_view> names,
                                std::int64_t version) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(kTopicPatternBytesMax);
  const RE2 compiled(from_re2j_syntax(pattern), options);
  ResolvedPattern resolved{pattern, version, {}, compiled.error()};
  if (!compiled.ok()) return resolved;
  for (const std::string_view name : names)
    if (RE2::FullMatch(re2::StringPiece(name.data(), name.size()), compiled)) resolved.topics.emplace(name);
  return resolved;
}

}  // namespace braid::broker
