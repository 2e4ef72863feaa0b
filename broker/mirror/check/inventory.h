#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/client/access.h"
#include "broker/client/group_configs.h"
#include "broker/client/groups.h"
#include "broker/client/topics.h"
#include "broker/metadata/image.h"
#include "broker/mirror/source/mirror_settings.h"
#include "broker/mirror/status/mirror_report.h"

/// The two sides that `braid mirror check` compares.
namespace braid::broker {

class SourceLink;

struct InventoryTopic {
  std::string name = {};
  std::int32_t replication_factor = 0;
  Outcome<client::TopicConfigs> configs = {};  // read only if the mirror selects the topic
};

struct InventoryGroup {
  client::GroupSummary summary = {};
  Outcome<std::set<std::string>> topics = {};  // in which it has offsets; read only if the mirror selects the group
};

struct InventoryTransaction {
  std::string id = {};
  bool is_open = false;
};

/// A list that the source filters by the rights of the mirror's user.
template <class Item>
struct VisibleItems {
  Outcome<std::vector<Item>> listed = {};
  std::string hidden = {};  // why the source may have more; empty if there is no sign of that
};

/// A part that could not be read holds the failure.
struct SourceInventory {
  VisibleItems<InventoryTopic> topics = {};  // without the internal ones
  VisibleItems<InventoryGroup> groups = {};
  VisibleItems<InventoryTransaction> transactions = {};
  std::map<std::string, Outcome<client::GroupConfigs>> group_configs = {};  // of selected groups
  Outcome<client::TopicConfigs> broker_configs = {};                        // of one broker
  Outcome<std::vector<client::AclBinding>> acls = {};
  Outcome<std::vector<client::ClientQuota>> quotas = {};
  Outcome<std::vector<client::ScramUser>> scram_users = {};
};

/// It borrows its parts.
struct LocalInventory {
  const MetadataImage& image;
  const MirrorSettings& settings;
  const MirrorReport& report;  // of the whole cluster
};

/// Reads the source without changing it, in at most this time. It runs on the link's thread.
SourceInventory read_source_inventory(SourceLink& link, const MirrorSettings& settings, double seconds);

}  // namespace braid::broker
