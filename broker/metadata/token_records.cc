#include "broker/metadata/token_records.h"

#include <string>
#include <vector>

#include "protocol/messages/meta_delegation_token.h"

namespace braid::broker {

MetadataRecord record_of_token(const DelegationToken& token) {
  const std::vector<std::string_view> renewers(token.renewers.begin(), token.renewers.end());
  const TokenVerifiers& verifiers = token.verifiers;
  return metadata_record(MetadataType::kDelegationToken,
                         protocol::MetaDelegationTokenData{.token_id = token.id,
                                                           .owner = token.owner,
                                                           .requester = token.requester,
                                                           .renewers = renewers,
                                                           .issue_ms = token.issue_ms,
                                                           .expiry_ms = token.expiry_ms,
                                                           .max_ms = token.max_ms,
                                                           .key_fingerprint = verifiers.key_fingerprint,
                                                           .digest = protocol::as_bytes(verifiers.digest),
                                                           .iterations = verifiers.sha256.iterations,
                                                           .sha256_stored_key = verifiers.sha256.stored_key,
                                                           .sha256_server_key = verifiers.sha256.server_key,
                                                           .sha512_stored_key = verifiers.sha512.stored_key,
                                                           .sha512_server_key = verifiers.sha512.server_key});
}

MetadataRecord record_of_token_removal(std::string_view id) {
  return metadata_record(MetadataType::kDelegationToken,
                         protocol::MetaDelegationTokenData{.token_id = id, .removed = true});
}

protocol::Result<void> replay_token(protocol::Reader& body, DelegationTokens& tokens) {
  protocol::Arena arena;
  protocol::MetaDelegationTokenData record;
  TRY_DO(protocol::decode(body, 0, arena, record));
  if (record.removed) {
    tokens.erase(record.token_id);
    return protocol::ok();
  }
  const auto credential = [&record](protocol::ByteView stored_key, protocol::ByteView server_key) {
    const auto owned = [](protocol::ByteView bytes) { return protocol::Bytes(bytes.begin(), bytes.end()); };
    return ScramCredential{owned(protocol::as_bytes(record.token_id)), owned(stored_key), owned(server_key),
                           record.iterations};
  };
  tokens.put({.id = std::string(record.token_id),
              .owner = std::string(record.owner),
              .requester = std::string(record.requester),
              .renewers = std::vector<std::string>(record.renewers.begin(), record.renewers.end()),
              .issue_ms = record.issue_ms,
              .expiry_ms = record.expiry_ms,
              .max_ms = record.max_ms,
              .verifiers = {.key_fingerprint = std::string(record.key_fingerprint),
                            .digest = std::string(protocol::as_text(record.digest)),
                            .sha256 = credential(record.sha256_stored_key, record.sha256_server_key),
                            .sha512 = credential(record.sha512_stored_key, record.sha512_server_key)}});
  return protocol::ok();
}

}  // namespace braid::broker
