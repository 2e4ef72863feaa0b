#include "broker/metadata/security_image.h"

#include <cstdint>

#include "broker/metadata/token_records.h"
#include "broker/metadata/unshare.h"
#include "protocol/base/errc.h"
#include "protocol/messages/meta_acl.h"
#include "protocol/messages/meta_quota.h"
#include "protocol/messages/meta_scram_credential.h"

namespace braid::broker {
namespace {
namespace security_records {

protocol::Result<void> apply(const protocol::MetaAclData& record, SecurityImage& image) {
  const Acl acl{ResourceType{record.resource_type},
                PatternType{record.pattern_type},
                record.resource_name,
                record.principal,
                record.host,
                AclOperation{record.operation},
                AclPermission{record.permission}};
  if (!acl.has_concrete_values()) return make_error_code(protocol::Errc::malformed);
  AclSet& acls = unshare(image.acls);
  if (record.removed) {
    acls.remove(acl);
    if (record.mirrored) image.mirrored_acls.remove(acl);
  } else {
    acls.add(acl);
    if (record.mirrored) image.mirrored_acls.add(acl);
  }
  return protocol::ok();
}

protocol::Result<void> apply(const protocol::MetaQuotaData& record, SecurityImage& image) {
  const auto kind = find_quota_kind(record.key);
  if (!kind || !(record.removed || record.value > 0)) return make_error_code(protocol::Errc::malformed);
  const QuotaEntity entity{record.user, record.client_id, record.ip};
  const std::optional<double> limit = record.removed ? std::nullopt : std::optional(record.value);
  unshare(image.quotas).set(entity, *kind, limit);
  if (record.mirrored) image.mirrored_quotas.set(entity, *kind, limit);
  return protocol::ok();
}

protocol::Result<void> apply(const protocol::MetaScramCredentialData& record, SecurityImage& image) {
  const ScramMechanism mechanism{record.mechanism};
  if (const ScramCredential* const replaced = image.find_scram(record.user, mechanism))
    image.scram_decoys.remove(mechanism, *replaced);
  if (record.removed) {
    image.scram_credentials.erase({record.user, mechanism});
    return protocol::ok();
  }
  const auto owned = [](protocol::ByteView bytes) { return protocol::Bytes(bytes.begin(), bytes.end()); };
  image.scram_credentials.put(std::make_shared<const UserScramCredential>(UserScramCredential{
      std::string(record.user),
      mechanism,
      {owned(record.salt), owned(record.stored_key), owned(record.server_key), record.iterations}}));
  image.scram_decoys.add(mechanism, *image.find_scram(record.user, mechanism));
  return protocol::ok();
}

template <class Record>
protocol::Result<void> replay(SecurityImage& image, protocol::Reader& body) {
  protocol::Arena arena;
  Record record;
  TRY_DO(protocol::decode(body, 0, arena, record));
  return apply(record, image);
}

MetadataRecord encode_acl(const Acl& acl, bool removed, bool mirrored) {
  const auto code = [](auto value) { return static_cast<std::int8_t>(value); };
  return metadata_record(
      MetadataType::kAcl,
      protocol::MetaAclData{code(acl.resource_type), code(acl.pattern_type), acl.resource_name, acl.principal, acl.host,
                            code(acl.operation), code(acl.permission), removed, mirrored});
}

MetadataRecord encode_quota(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit, bool mirrored) {
  return metadata_record(MetadataType::kQuota,
                         protocol::MetaQuotaData{entity.user, entity.client_id, entity.ip, quota_key(kind),
                                                 limit.value_or(0), !limit, mirrored});
}

}  // namespace security_records
}  // namespace

const ScramCredential* SecurityImage::find_scram(std::string_view user, ScramMechanism mechanism) const {
  const auto& found = scram_credentials.find({user, mechanism});
  return found == nullptr ? nullptr : &found->credential;
}

protocol::Result<void> SecurityImage::replay(MetadataType type, protocol::Reader& body) {
  if (type == MetadataType::kDelegationToken) return replay_token(body, tokens);
  if (type == MetadataType::kAcl) return security_records::replay<protocol::MetaAclData>(*this, body);
  if (type == MetadataType::kQuota) return security_records::replay<protocol::MetaQuotaData>(*this, body);
  return security_records::replay<protocol::MetaScramCredentialData>(*this, body);
}

void SecurityImage::append_records(std::vector<MetadataRecord>& records) const {
  for (const Acl& acl : mirrored_acls.find({})) {
    records.push_back(record_of_mirrored_acl(acl, false));
    if (!acls->contains(acl)) records.push_back(record_of_acl_removal(acl));
  }
  for (const Acl& acl : acls->find({}))
    if (!mirrored_acls.contains(acl)) records.push_back(record_of_acl(acl));
  for (const auto& each : mirrored_quotas) {
    for (const auto& [kind, limit] : each->limits) {
      records.push_back(record_of_mirrored_quota(each->entity(), kind, limit));
      if (!quotas->limit(each->entity(), kind)) records.push_back(record_of_quota(each->entity(), kind, std::nullopt));
    }
  }
  for (const auto& each : *quotas)
    for (const auto& [kind, limit] : each->limits)
      if (mirrored_quotas.limit(each->entity(), kind) != limit)
        records.push_back(record_of_quota(each->entity(), kind, limit));
  for (const auto& each : scram_credentials)
    records.push_back(record_of_scram_credential(each->user, each->mechanism, &each->credential));
  for (const auto& token : tokens) records.push_back(record_of_token(*token));
}

MetadataRecord record_of_acl(const Acl& acl) { return security_records::encode_acl(acl, false, false); }

MetadataRecord record_of_acl_removal(const Acl& acl) { return security_records::encode_acl(acl, true, false); }

MetadataRecord record_of_quota(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit) {
  return security_records::encode_quota(entity, kind, limit, false);
}

MetadataRecord record_of_mirrored_acl(const Acl& acl, bool removed) {
  return security_records::encode_acl(acl, removed, true);
}

MetadataRecord record_of_mirrored_quota(const QuotaEntity& entity, QuotaKind kind, std::optional<double> limit) {
  return security_records::encode_quota(entity, kind, limit, true);
}

MetadataRecord record_of_scram_credential(std::string_view user, ScramMechanism mechanism,
                                          const ScramCredential* credential) {
  const ScramCredential none;
  const ScramCredential& stored = credential != nullptr ? *credential : none;
  return metadata_record(
      MetadataType::kScramCredential,
      protocol::MetaScramCredentialData{user, static_cast<std::int8_t>(mechanism), stored.iterations, stored.salt,
                                        stored.stored_key, stored.server_key, credential == nullptr});
}

}  // namespace braid::broker
