#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// A message of the GSSAPI mechanism. Active Directory's tickets list the user's groups, and reach 64 KiB.
inline constexpr std::size_t kGssTokenBytesMax = 128 * 1024;

/// The headers of an HTTP request while Kerberos logins are possible. Active Directory's default limit of 48,000 bytes
/// for a token takes 64,000 in base64, and the HTTP parser cannot store a header of 64 KiB.
inline constexpr std::size_t kNegotiateHeaderBytesMax = 65'000;

/// How long a login or a starting broker waits for the KDC. The library's own attempts take longer, and continue.
inline constexpr std::chrono::seconds kKdcWaitMax{5};

/// The pauses between requests for the same ticket.
inline constexpr std::chrono::seconds kKdcRetryFirst{1};
inline constexpr std::chrono::seconds kKdcRetryLongest{10};

/// How long a client keeps asking for a service ticket that it cannot obtain and that no login needs.
inline constexpr std::chrono::minutes kUnusedTicketRetryMax{1};

/// The service tickets that a client keeps current, one for each host of a broker.
inline constexpr std::size_t kServiceTicketsMax = 1024;

}  // namespace braid::broker
