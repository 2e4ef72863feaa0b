#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/mirror/check/inventory.h"
#include "broker/mirror/status/finding.h"
#include "broker/security/acl/permissions.h"

/// What `braid mirror check` says about two clusters. The functions are pure.
namespace braid::broker {

/// The findings of one kind, as they are collected.
class FindingList {
 public:
  /// Both must outlive this object.
  FindingList(std::string_view kind, std::vector<Finding>& all) : kind_(kind), all_(all) {}

  /// The result is valid until the next finding is added. Texts are made valid UTF-8, and their size is bounded.
  Finding& add(std::string_view status, std::string_view item, std::string_view message = {}, FixCommand fix = {});
  /// Adds an unknown finding. `right` is what the mirror's user needs on the source for the failed request.
  Finding& add_failure(std::string_view item, const Failure& failure, std::string_view right);

 private:
  std::string_view kind_;
  std::vector<Finding>& all_;
};

/// `subject: cause` with one full stop, whether or not the cause has its own.
std::string cause_sentence(std::string_view subject, std::string_view cause);

/// Sorted by kind in the order of FindingKind. Commands that restrict access come before those that grant it.
std::vector<Finding> compare_clusters(const SourceInventory& source, const LocalInventory& local);

/// The parts of it that have files of their own.
void add_config_findings(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings);
void add_access_findings(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings);

/// Replaces what a client with Alter on the cluster could not read on Braid by one unknown finding of each kind.
void hide_findings(std::vector<Finding>& findings, const Permissions& permissions);

/// Beyond kMirrorFindingsPerStatusMax of one kind and status, one finding counts the others.
void bound_findings(std::vector<Finding>& findings);

}  // namespace braid::broker
