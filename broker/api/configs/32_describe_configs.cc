// DescribeConfigs, key 32, versions 1-4: every value in force, and where it comes from.
//
// - Topics, groups, client metrics: every key, with its own value, else the broker's, else the default; groups and
//   client metrics whether there is one or not. Broker: by this one's id, every key of the configuration; by an empty
//   name, what was altered for all brokers. Loggers: the level of the one there is.
// - What is wrong with a resource concerns that one alone: unknown topic UNKNOWN_TOPIC_OR_PARTITION, bad name
//   INVALID_TOPIC_EXCEPTION, another broker, no name or another type INVALID_REQUEST. The message is never null.
// - Null keys, or none: all; else those that exist of the named. Internal keys are shown only where they are set.
// - Values are shown as they were read: "TRUE" is "true". Only the broker's among the synonyms are as they were typed.
// - Synonyms, when asked for: all places that give the key a value, strongest first, from the key's own name on. So a
//   retention.ms that only log.retention.hours sets has none, and the source of a default.
// - Secrets are null and said to be sensitive. Read-only: what a running broker takes no other value of.
// - A broker also lists its injected faults; see fault_configs.h.
// - 3 the type and, when asked for, what the key does; 4 is flexible.
#include "broker/api/handlers.h"

#include <algorithm>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/configs/config_access.h"
#include "broker/api/configs/config_lines.h"
#include "broker/api/configs/describe_configs_encoder.h"
#include "broker/api/configs/fault_configs.h"
#include "broker/api/configs/logger_configs.h"
#include "broker/api/limits.h"
#include "broker/api/node.h"
#include "broker/runtime/request_hash.h"
#include "protocol/messages/32_describe_configs.h"

namespace braid::broker {
namespace {

using protocol::DescribeConfigsRequest;
using protocol::ErrorCode;

namespace describe_configs_api {

using Asked = DescribeConfigsRequest::DescribeConfigsResource;
using Entry = DescribeConfigsEncoder::Entry;

/// Chooses the entries of each resource. The encoder must outlive this object.
class Describer {
 public:
  Describer(const Node& node, DescribeConfigsEncoder& encoder)
      : node_id_(node.facts.node_id), image_(node.metadata.image()), faults_(node.faults), encoder_(encoder) {}

  void describe(const Asked& resource, const Permissions& permissions) {
    DescribeConfigsEncoder::ResourceResult result;
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    const auto type = static_cast<ConfigResource>(resource.resource_type);
    auto error = config_denial(permissions, AclOperation::kDescribeConfigs, type, resource.resource_name);
    if (!error) error = resource_objection(type, resource.resource_name, node_id_);
    if (!error && image_->own_configs(type, resource.resource_name) == nullptr)
      error = {ErrorCode::kUnknownTopicOrPartition, "This server does not host this topic."};
    if (error) {
      result.error_code = error->error;
      result.error_message = error->message;
      return encoder_.add(result, {});
    }
    const std::vector<Entry> overrides = encoder_.encode_entries(
        type == ConfigResource::kBroker && faults_ != nullptr ? fault_lines(*faults_, resource.resource_name)
                                                              : override_lines(type, resource.resource_name, *image_));
    std::vector<const Entry*> entries = merge(shared_entries(type, resource.resource_name), overrides);
    if (resource.configuration_keys && !resource.configuration_keys->empty()) {
      const RequestSet<std::string_view> keys(resource.configuration_keys->begin(), resource.configuration_keys->end());
      std::erase_if(entries, [&](const Entry* entry) { return !keys.contains(entry->name); });
    }
    encoder_.add(result, entries);
  }

 private:
  const std::vector<Entry>& shared_entries(ConfigResource type, std::string_view name) {
    const auto [place, is_new] = shared_.try_emplace({type, type == ConfigResource::kBroker ? name : ""});
    if (is_new)
      place->second = encoder_.encode_entries(type == ConfigResource::kBrokerLogger ? lines_of_loggers()
                                                                                    : base_lines(type, name, *image_));
    return place->second;
  }

  /// Both lists are sorted by name. An override replaces the entry with its name.
  static std::vector<const Entry*> merge(const std::vector<Entry>& base, const std::vector<Entry>& overrides) {
    std::vector<const Entry*> merged;
    merged.reserve(base.size() + overrides.size());
    auto next = base.begin();
    for (const Entry& entry : overrides) {
      for (; next != base.end() && next->name <= entry.name; ++next)
        if (next->name != entry.name) merged.push_back(&*next);
      merged.push_back(&entry);
    }
    for (; next != base.end(); ++next) merged.push_back(&*next);
    return merged;
  }

  const std::int32_t node_id_;
  const std::shared_ptr<const MetadataImage> image_;
  const FaultSet* const faults_;
  DescribeConfigsEncoder& encoder_;
  std::map<std::pair<ConfigResource, std::string_view>, std::vector<Entry>> shared_;
};

}  // namespace describe_configs_api
}  // namespace

protocol::Result<Answer> answer_describe_configs(RequestContext& context) {
  DescribeConfigsRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  if (request.resources.size() > kDescribedResourcesMax) return make_error_code(protocol::Errc::too_large);
  DescribeConfigsEncoder encoder(context.head, request);
  describe_configs_api::Describer describer(context.node, encoder);
  for (const auto& resource : request.resources) {
    describer.describe(resource, context.client.permissions);
    if (encoder.too_large()) return make_error_code(protocol::Errc::too_large);
  }
  return Answer(std::move(encoder).finish());
}

}  // namespace braid::broker
