#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/access.h"
#include "broker/metadata/image.h"
#include "broker/metadata/records.h"
#include "broker/security/acl/acl.h"
#include "broker/security/quota/quota_set.h"

/// Decides which differences in ACLs and quotas the mirror removes: docs/internals/decisions/mirroring.md. The
/// functions are pure, and their results borrow from their arguments.
namespace braid::broker {

/// How far the move has come.
struct MoveProgress {
  bool has_mirrored = false;  // a topic has not been promoted yet
  bool has_promoted = false;

  bool is_over() const { return has_promoted && !has_mirrored; }
  bool operator==(const MoveProgress&) const = default;
};
MoveProgress move_progress(const MetadataImage& image);

struct AclDifference {
  Acl acl = {};
  bool is_removal = false;         // it was copied, and the source no longer has it
  std::string_view obstacle = {};  // why the mirror leaves the difference; empty if it removes it
  bool is_possible = true;         // false if Braid cannot give the ACL the effect that it has on the source
};

Acl acl_of(const client::AclBinding& binding);
/// As in "Allow User:alice from * to Read Topic orders".
std::string acl_text(const Acl& acl);

/// The differences that restrict access come first, so applying any prefix of them grants no more than applying all.
/// A local view counts as mirrored only if it is among `source_topics`.
std::vector<AclDifference> compare_acls(std::span<const client::AclBinding> source, const MetadataImage& local,
                                        const std::set<std::string>& source_topics = {});

struct QuotaDifference {
  EntityQuotas owner = {};  // without limits; an address is in its canonical spelling
  std::string entity = {};  // as in "user=alice client-id=(default)"
  std::string key = {};
  std::optional<double> limit = {};  // none if it was copied, and the source no longer has it
  std::string obstacle = {};         // as in AclDifference
  bool is_possible = true;
};

std::string quota_entity_text(const client::ClientQuota& quota);

std::vector<QuotaDifference> compare_quotas(std::span<const client::ClientQuota> source, const MetadataImage& local);

/// The record that removes a difference without an obstacle.
MetadataRecord record_of_difference(const AclDifference& difference);
MetadataRecord record_of_difference(const QuotaDifference& difference);

}  // namespace braid::broker
