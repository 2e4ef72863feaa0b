#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "broker/security/sasl/scram_credential.h"

namespace braid::broker {

/// Makes up the salt and iteration count for an unknown user, so that its login proceeds, and fails, like one with a
/// wrong password. Each tool has its own form of salt, so a decoy imitates one of the forms that are stored.
class ScramDecoys {
 public:
  /// These track the stored credentials.
  void add(ScramMechanism mechanism, const ScramCredential& stored);
  void remove(ScramMechanism mechanism, const ScramCredential& stored);

  /// A credential without keys. For the same arguments, it changes only when the set of stored forms does, and then
  /// only for the users that imitate the added or removed form.
  ScramCredential decoy(std::string_view secret, std::string_view user, ScramMechanism mechanism) const;

 private:
  enum class Alphabet { kKafka, kHex, kAlphanumeric, kBinary };
  struct Form {
    ScramMechanism mechanism = ScramMechanism::kSha256;
    std::int32_t iterations = kScramIterationsMin;
    Alphabet alphabet = Alphabet::kKafka;
    std::size_t salt_bytes = 0;  // 0 for Kafka's salts, whose size varies

    auto operator<=>(const Form&) const = default;
  };

  static Form form_of(ScramMechanism mechanism, const ScramCredential& stored);
  static protocol::Bytes salt_in_form(const Form& form, protocol::ByteView seed);

  std::map<Form, std::size_t> credential_counts_;
};

}  // namespace braid::broker
