#include "broker/http/explorer/topic_choice.h"

#include "broker/config/value.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_topic.h"
#include "storage/relocation/relocation_catalog.h"

namespace braid::broker {

TopicChoice::TopicChoice(UrlQuery& query) {
  if (const std::optional<std::string> names = query.text("topic")) {
    for (const std::string_view name : split_list(*names)) names_.emplace(name);
    if (names_.empty()) names_.insert(*names);  // it is reported as a topic that does not exist
  }
  const std::string internal = query.text("internal").value_or("true");
  if (internal != "true" && internal != "false") query.reject("parameter internal must be true or false");
  has_internal_ = internal == "true";
}

std::optional<HttpReply> TopicChoice::validate(const ExplorerSources& sources, const UrlQuery& query) const {
  for (const std::string& name : names_)
    if (auto rejection = sources.validate(query, name)) return rejection;
  return sources.validate(query, std::nullopt);
}

bool TopicChoice::includes(std::string_view topic) const {
  if (!names_.empty()) return names_.contains(topic);
  return has_internal_ || !(is_internal_topic(topic) || topic == kMetadataTopic || topic == storage::kRelocationTopic);
}

}  // namespace braid::broker
