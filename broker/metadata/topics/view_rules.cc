#include "broker/metadata/topics/view_rules.h"

#include <algorithm>
#include <cstddef>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/metadata/topics/topic_kinds.h"

namespace braid::broker {
namespace {

/// Each tag has a queue in every partition, and a Fetch merges them.
constexpr std::size_t kViewTagsMax = 64;

std::string own_value(const OwnConfigs& configs, std::string_view key) {
  const auto found = configs.find(key);
  return found == configs.end() ? std::string() : std::string(trimmed(found->second));
}

std::optional<TopicMessage> source_error(const MetadataImage& image, const OwnConfigs& configs) {
  const TopicImage* const source = view_source(image, configs);
  const std::string subject = "The view.source topic '" + excerpt(own_value(configs, "view.source")) + "'";
  if (source == nullptr) return subject + " does not exist.";
  if (const auto error = topic_role_error(image, *source, TopicRole::kViewSource)) return subject + " " + *error;
  if (source->settings->tag_header.empty()) return subject + " has no tag.header. Set it before creating a view.";
  return std::nullopt;
}

}  // namespace

std::vector<MetadataImage::TopicPointer> views_of(const MetadataImage& image, std::string_view source) {
  std::vector<MetadataImage::TopicPointer> views = image.dependents_of(source);
  std::erase_if(views, [](const auto& topic) { return !topic->settings->view; });
  return views;
}

const TopicImage* view_source(const MetadataImage& image, const OwnConfigs& configs) {
  return image.find(own_value(configs, "view.source"));
}

std::optional<TopicMessage> view_config_error(const MetadataImage& image, std::string_view name,
                                              const OwnConfigs& configs) {
  const TopicImage* const existing = image.find(name);
  if (existing != nullptr && own_value(existing->configs, "view.source") != own_value(configs, "view.source"))
    return "view.source can only be set when a topic is created, and cannot be changed or removed.";
  if (!configs.contains("view.source")) {
    if (configs.contains("view.tags") || configs.contains("view.index"))
      return "view.tags and view.index require view.source.";
    return own_value(configs, "tag.header").empty()
               ? blocked_by_views(views_of(image, name), name, "remove tag.header from")
               : std::nullopt;
  }
  if (auto error = source_error(image, configs)) return error;
  const std::string list = own_value(configs, "view.tags");
  const auto tags = split_list(list);
  if (tags.empty() || tags.size() > kViewTagsMax || std::ranges::count(tags, std::string_view()) > 0)
    return "view.tags must list 1 to " + std::to_string(kViewTagsMax) + " non-empty tags.";
  for (const auto& [key, value] : configs)
    if (!key.starts_with("view."))
      return "A view stores no records, so " + key + " does not apply. Set it on the source topic.";
  return std::nullopt;
}

std::optional<TopicMessage> blocked_by_views(std::span<const MetadataImage::TopicPointer> views, std::string_view name,
                                             std::string_view action) {
  if (views.empty()) return std::nullopt;
  const std::string others = views.size() == 1 ? "" : " and " + std::to_string(views.size() - 1) + " more";
  return "Cannot " + std::string(action) + " topic '" + std::string(name) + "': it is the source of the view " +
         mention_topic(views.front()->name) + others + ". Delete its views first.";
}

}  // namespace braid::broker
