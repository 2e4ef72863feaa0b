#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/http/explorer/query.h"
#include "broker/http/explorer/sources.h"

namespace braid::broker {

/// The topics that a map or a list shows: those of the parameter `topic`, separated by commas, or else all.
/// `internal=false` leaves the broker's own out of all.
class TopicChoice {
 public:
  explicit TopicChoice(UrlQuery& query);

  /// ExplorerSources::validate() for every named topic.
  std::optional<HttpReply> validate(const ExplorerSources& sources, const UrlQuery& query) const;
  /// Only then does it include control entries, and the batches of deleted topics.
  bool is_everything() const { return names_.empty() && has_internal_; }
  bool includes(std::string_view topic) const;

 private:
  std::set<std::string, std::less<>> names_;
  bool has_internal_ = true;
};

}  // namespace braid::broker
