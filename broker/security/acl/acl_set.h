#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/shared_index.h"
#include "broker/security/acl/acl.h"

namespace braid::broker {

/// Selects ACLs for DescribeAcls and DeleteAcls. An absent string matches any value. It borrows its strings.
struct AclFilter {
  ResourceType resource_type = ResourceType::kAny;
  PatternType pattern_type = PatternType::kAny;  // kMatch selects every pattern that covers resource_name
  std::optional<std::string_view> resource_name = {};
  std::optional<std::string_view> principal = {};
  std::optional<std::string_view> host = {};
  AclOperation operation = AclOperation::kAny;
  AclPermission permission = AclPermission::kAny;

  bool matches(const Acl& acl) const;
};

/// Why the ACL cannot be stored. Empty if it can.
std::string_view acl_objection(const Acl& acl);

/// A set of ACLs. Copies share their memory, and a change or an evaluation costs O(log n).
class AclSet {
 public:
  /// Copies the strings. Adding an ACL twice has no effect.
  void add(const Acl& acl);
  void remove(const Acl& acl);

  bool contains(const Acl& acl) const { return index_.find(acl) != nullptr; }
  std::size_t size() const { return index_.size(); }
  bool has_denials() const { return denial_count_ > 0; }
  /// The matching ACLs in order. They borrow from this set.
  std::vector<Acl> find(const AclFilter& filter) const;

  /// The operations that an ACL allows or implies and none denies. None if no ACL of any principal covers the resource.
  std::optional<AclOperations> evaluate(std::string_view principal, std::string_view host, AclResource resource) const;
  /// The operations that an ACL denies.
  AclOperations denied(std::string_view principal, std::string_view host, AclResource resource) const;
  /// The operations that are allowed or implied by an ACL that covers the resource, but not the one named `other`.
  AclOperations allowed_apart_from(std::string_view principal, std::string_view host, AclResource resource,
                                   std::string_view other) const;

 private:
  struct Entry {
    std::string text;
    Acl acl;  // points into text
  };
  struct EntryOrder {
    using Key = const Acl&;
    static Key key(const Entry& entry) { return entry.acl; }
    static bool less(Key a, Key b) { return a < b; }
  };
  struct PrincipalOrder : EntryOrder {
    static bool less(Key a, Key b) { return a.principal != b.principal ? a.principal < b.principal : a < b; }
  };
  struct Evaluation;

  void apply_all(AclResource resource, Evaluation& evaluation) const;
  void apply_pattern(Acl pattern, Evaluation& evaluation) const;
  void apply_prefixes(AclResource resource, Evaluation& evaluation) const;

  SharedIndex<Entry, EntryOrder> index_;
  SharedIndex<Entry, PrincipalOrder> by_principal_;
  std::size_t denial_count_ = 0;
};

}  // namespace braid::broker
