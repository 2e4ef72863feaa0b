#include "broker/mirror/status/mirror_notices.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <utility>

#include "broker/mirror/limits.h"
#include "protocol/base/utf8.h"

namespace braid::broker {

std::string MirrorNotice::text() const { return kind + (item.empty() ? "" : " '" + item + "'") + ": " + message; }

void MirrorNotices::add(std::string_view kind, std::string_view item, std::string_view message) {
  OfKind& known = kinds_[std::string(kind)];
  std::string name = protocol::to_valid_utf8(item, kMirrorMessageBytesMax);
  if (known.messages.contains(name)) return;
  if (known.messages.size() == kMirrorNoticesPerKindMax) return add_omitted(kind, 1);
  known.messages.emplace(std::move(name), protocol::to_valid_utf8(message, kMirrorMessageBytesMax));
}

void MirrorNotices::add_omitted(std::string_view kind, std::int64_t count) {
  if (count <= 0) return;
  std::int64_t& omitted = kinds_[std::string(kind)].omitted;
  omitted += std::min(count, INT64_MAX - omitted);
}

void MirrorNotices::merge(const MirrorNotices& other) {
  for (const auto& [kind, theirs] : other.kinds_) {
    for (const auto& [item, message] : theirs.messages) add(kind, item, message);
    add_omitted(kind, theirs.omitted);
  }
}

std::vector<MirrorNotice> MirrorNotices::list() const {
  std::vector<MirrorNotice> all;
  for (const auto& [kind, known] : kinds_) {
    for (const auto& [item, message] : known.messages) all.push_back({kind, item, message});
    if (known.omitted > 0) all.push_back({kind, "", std::to_string(known.omitted) + " more are not listed"});
  }
  return all;
}

boost::json::array MirrorNotices::json() const {
  boost::json::array rows;
  for (const MirrorNotice& notice : list()) {
    boost::json::object row{{"kind", notice.kind}, {"item", nullptr}, {"message", notice.message}};
    if (!notice.item.empty()) row["item"] = notice.item;
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace braid::broker
