#include "broker/security/sasl/sasl_session.h"

#include <gtest/gtest.h>

#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/bootstrap_users.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/transport/transport_errc.h"
#include "protocol/base/hex.h"

namespace braid::broker::sasl_session_test {
namespace {

using protocol::ErrorCode;
using namespace std::literals;

SaslListener example_listener() {
  const auto users =
      parse_bootstrap_users(R"(SCRAM-SHA-256=[name=user,password=pencil,salt="W22ZaJ0SNY7soEsUEjb6gQ=="])");
  SaslListener listener;
  listener.mechanisms[SaslMechanism::kPlain] = 1h;
  listener.plain_password_hashes["user"] = scram_hash(ScramMechanism::kSha256, protocol::as_bytes("pencil"));
  listener.scram_lookup = [stored = users->front().credential](std::string_view, ScramMechanism) { return stored; };
  return listener;
}

TEST(Scram, MatchesTheTestVectorOfRfc7677) {
  const SaslListener listener = example_listener();
  const auto exchange = start_sasl_exchange(listener, SaslMechanism::kScramSha256, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
  const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  EXPECT_EQ(exchange->respond("n,,n=user,r=rOprNGfwEbeRWgbNEkqO", {})->challenge,
            nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
  const auto last = exchange->respond("c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", {});
  ASSERT_TRUE(last.has_value()) << last.error().message;
  EXPECT_EQ(last->challenge, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
  EXPECT_EQ(last->user, "user");
}

/// A successful SaslAuthenticate response of version 1.
protocol::Bytes challenge_frame(std::string_view challenge) {
  protocol::Bytes frame = *protocol::from_hex("00000024 0000 ffff 000000");
  frame.push_back(static_cast<std::byte>(challenge.size()));
  for (const std::byte each : protocol::as_bytes(challenge)) frame.push_back(each);
  frame.resize(frame.size() + sizeof(std::int64_t));
  return frame;
}

TEST(Scram, ClientRejectsAServerThatLacksTheCredential) {
  const SaslClientCredentials credentials{.mechanism = SaslMechanism::kScramSha256, .user = "u", .password = "p"};
  const auto not_authentic = make_error_code(TransportErrc::sasl_server_not_authentic);
  SaslClient client(credentials);
  ASSERT_TRUE(client.receive(*protocol::from_hex("00000011 0000 00000000")).has_value());
  const std::string_view first = protocol::as_text(client.request());
  const std::string nonce(first.substr(first.rfind("r=")));
  EXPECT_EQ(client.receive(challenge_frame("r=other,s=AAAA,i=4096")).error(), not_authentic);
  EXPECT_EQ(client.receive(challenge_frame(nonce + "x,s=AAAA,i=1")).error(), not_authentic);
  ASSERT_TRUE(client.receive(challenge_frame(nonce + "x,s=AAAA,i=4096")).has_value());
  EXPECT_EQ(client.receive(challenge_frame("")).error(), not_authentic);
  EXPECT_FALSE(client.done());
}

TEST(SaslSession, AdmitsOnlyAHandshakeOnceItHasExpired) {
  constexpr std::int16_t kMetadata = 3;
  constexpr std::int16_t kHandshake = 17;
  const SaslListener listener = example_listener();
  AuthenticationCounters counters;
  const SystemClock clock;
  SaslSession session(listener, counters, clock);
  const protocol::Instant start = clock.now();
  ASSERT_EQ(session.handshake("PLAIN", 1), ErrorCode::kNone);
  EXPECT_EQ(session.authenticate("\0user\0pencil"sv).session_lifetime, 1h);
  EXPECT_TRUE(session.admit(kMetadata, start + 59min));
  EXPECT_TRUE(session.admit(kHandshake, start + 2h));
  EXPECT_FALSE(session.admit(kMetadata, start + 2h));
  EXPECT_EQ(counters.expired_connections.load(), 1U);
}

}  // namespace
}  // namespace braid::broker::sasl_session_test
