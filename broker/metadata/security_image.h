#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/metadata/records.h"
#include "broker/runtime/shared_index.h"
#include "broker/security/acl/acl_set.h"
#include "broker/security/delegation/delegation_token.h"
#include "broker/security/quota/quota_set.h"
#include "broker/security/sasl/scram_credential.h"
#include "broker/security/sasl/scram_decoys.h"
#include "protocol/base/result.h"
#include "protocol/wire/reader.h"

namespace braid::broker {

struct UserScramCredential {
  std::string user;
  ScramMechanism mechanism = ScramMechanism::kSha256;
  ScramCredential credential;
};

struct ScramCredentialsByUser {
  using Key = std::pair<std::string_view, ScramMechanism>;
  static Key key(const UserScramCredential& stored) { return {stored.user, stored.mechanism}; }
  static bool less(const Key& a, const Key& b) { return a < b; }
};

/// The ACLs, quotas, SCRAM credentials and delegation tokens of a MetadataImage. It is immutable once published. From
/// one published image to the next, `acls` and `quotas` keep their addresses unless they have changed.
struct SecurityImage {
  std::shared_ptr<const AclSet> acls = std::make_shared<AclSet>();
  std::shared_ptr<const QuotaSet> quotas = std::make_shared<QuotaSet>();
  // What the mirror has copied from its source. Changes by clients leave these as they are, so the mirror can tell a
  // change on the source from a local one.
  AclSet mirrored_acls;
  QuotaSet mirrored_quotas;
  SharedIndex<UserScramCredential, ScramCredentialsByUser> scram_credentials;
  ScramDecoys scram_decoys;  // imitates scram_credentials
  DelegationTokens tokens;

  /// Null if the user has no credential for the mechanism.
  const ScramCredential* find_scram(std::string_view user, ScramMechanism mechanism) const;

  /// Applies one kAcl, kQuota, kScramCredential or kDelegationToken record. Fails if its body is malformed. Copies of
  /// this image, and sets that anybody else holds, stay as they are.
  protocol::Result<void> replay(MetadataType type, protocol::Reader& body);
  /// Appends the records that rebuild this image.
  void append_records(std::vector<MetadataRecord>& records) const;
};

MetadataRecord record_of_acl(const Acl& acl);
MetadataRecord record_of_acl_removal(const Acl& acl);
/// No limit removes the quota.
MetadataRecord record_of_quota(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit);
/// The same changes, made by the mirror. They need FeatureLevel::kMigration.
MetadataRecord record_of_mirrored_acl(const Acl& acl, bool removed);
MetadataRecord record_of_mirrored_quota(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit);
/// A null credential removes the stored one.
MetadataRecord record_of_scram_credential(std::string_view user, ScramMechanism mechanism,
                                          const ScramCredential* credential);

}  // namespace braid::broker
