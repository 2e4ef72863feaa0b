#pragma once

#include <string_view>

#include "broker/metadata/records.h"
#include "broker/security/delegation/delegation_token.h"
#include "protocol/base/result.h"
#include "protocol/wire/reader.h"

/// The metadata records of delegation tokens. They need FeatureLevel::kScheduling.
namespace braid::broker {

MetadataRecord record_of_token(const DelegationToken& token);
MetadataRecord record_of_token_removal(std::string_view id);

/// Applies the body of a kDelegationToken record. Fails if it is malformed.
protocol::Result<void> replay_token(protocol::Reader& body, DelegationTokens& tokens);

}  // namespace braid::broker
