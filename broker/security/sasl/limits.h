#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// A SCRAM message, part of which the server keeps between rounds.
inline constexpr std::size_t kScramMessageBytesMax = 4096;

/// A bearer token. It is parsed on an event loop before its sender is known.
inline constexpr std::size_t kBearerTokenBytesMax = 64 * 1024;

/// A response that a client receives while it logs in.
inline constexpr std::int32_t kSaslResponseBytesMax = 64 * 1024;

/// Longer than any broker runs, and short enough to add to a time point in nanoseconds.
inline constexpr std::chrono::milliseconds kSecurityDurationMax = std::chrono::hours(100 * 365 * 24);

/// A JWKS or token response, and the time to fetch it. A shutdown waits for a fetch in progress.
inline constexpr std::size_t kOAuthDocumentBytesMax = 1024 * 1024;
inline constexpr std::chrono::seconds kOAuthFetchTimeout{10};

/// Redirects on the way to a JWKS, as in Java.
inline constexpr int kOAuthRedirectsMax = 20;

/// The pause between requests to an identity provider that follow a failure or an unknown key id. Unauthenticated
/// clients can cause the latter.
inline constexpr std::chrono::seconds kOAuthRetryInterval{10};

/// How often certificate, JWKS and token files are compared with what is loaded.
inline constexpr std::chrono::seconds kCredentialCheckInterval{1};

/// A certificate that expires this soon is logged once a day.
inline constexpr std::chrono::days kCertificateExpiryWarning{30};

}  // namespace braid::broker
