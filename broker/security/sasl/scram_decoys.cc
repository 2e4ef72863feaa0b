#include "broker/security/sasl/scram_decoys.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/security/sasl/crypto.h"

namespace braid::broker {
namespace {

constexpr std::string_view kSaltDigits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr unsigned kKafkaSaltBase = 36;
constexpr unsigned kHexSaltBase = 16;

/// These bound the work for each login. No tool comes near them.
constexpr std::size_t kDecoySaltBytesMax = 256;
constexpr std::size_t kDecoyFormsMax = 32;

/// Kafka's tools write a random number of 130 bits in base 36. That has 26 digits or, more often, 25 or fewer.
protocol::Bytes kafka_salt(protocol::ByteView seed) {
  protocol::Bytes number(seed.begin(), seed.begin() + 17);
  number.front() &= std::byte{3};
  protocol::Bytes salt;
  do {
    unsigned remainder = 0;
    for (std::byte& each : number) {
      remainder = remainder * 256 + std::to_integer<unsigned>(each);
      each = static_cast<std::byte>(remainder / kKafkaSaltBase);
      remainder %= kKafkaSaltBase;
    }
    salt.insert(salt.begin(), static_cast<std::byte>(kSaltDigits[remainder]));
  } while (std::ranges::any_of(number, [](std::byte each) { return each != std::byte{0}; }));
  return salt;
}

}  // namespace

ScramDecoys::Form ScramDecoys::form_of(ScramMechanism mechanism, const ScramCredential& stored) {
  constexpr std::size_t kKafkaSaltBytesMin = 20;
  const std::string_view salt = protocol::as_text(stored.salt);
  const auto has_base = [salt](std::size_t base) {
    return salt.find_first_not_of(kSaltDigits.substr(0, base)) == std::string_view::npos;
  };
  Form form{mechanism, stored.iterations, Alphabet::kBinary, std::min(salt.size(), kDecoySaltBytesMax)};
  if (has_base(kHexSaltBase)) {
    form.alphabet = Alphabet::kHex;
  } else if (has_base(kKafkaSaltBase) && salt.size() >= kKafkaSaltBytesMin && salt.size() <= kScramSaltBytes) {
    form = {mechanism, stored.iterations};
  } else if (has_base(kSaltDigits.size())) {
    form.alphabet = Alphabet::kAlphanumeric;
  }
  return form;
}

protocol::Bytes ScramDecoys::salt_in_form(const Form& form, protocol::ByteView seed) {
  if (form.alphabet == Alphabet::kKafka) return kafka_salt(seed);
  const std::size_t base = form.alphabet == Alphabet::kHex ? kHexSaltBase : kSaltDigits.size();
  protocol::Bytes salt;
  while (salt.size() < form.salt_bytes)
    for (const std::byte random : scram_hmac(ScramMechanism::kSha512, seed, std::to_string(salt.size())))
      salt.push_back(form.alphabet == Alphabet::kBinary
                         ? random
                         : static_cast<std::byte>(kSaltDigits[std::to_integer<std::size_t>(random) % base]));
  salt.resize(form.salt_bytes);
  return salt;
}

void ScramDecoys::add(ScramMechanism mechanism, const ScramCredential& stored) {
  ++credential_counts_[form_of(mechanism, stored)];
}

void ScramDecoys::remove(ScramMechanism mechanism, const ScramCredential& stored) {
  const Form form = form_of(mechanism, stored);
  if (--credential_counts_[form] == 0) credential_counts_.erase(form);
}

ScramCredential ScramDecoys::decoy(std::string_view secret, std::string_view user, ScramMechanism mechanism) const {
  const protocol::Bytes user_key = scram_hmac(mechanism, protocol::as_bytes(secret), user);
  // Rendezvous hashing: the form with the highest score for this user wins.
  Form chosen{mechanism};
  protocol::Bytes highest;
  std::size_t form_count = 0;
  for (const auto& [form, count] : credential_counts_) {
    if (form.mechanism != mechanism) continue;
    if (++form_count > kDecoyFormsMax) break;
    std::string name = std::to_string(form.iterations);
    name.append(",").append(std::to_string(static_cast<int>(form.alphabet)));
    protocol::Bytes score = scram_hmac(mechanism, user_key, name.append(",").append(std::to_string(form.salt_bytes)));
    if (std::ranges::lexicographical_compare(score, highest)) continue;
    highest = std::move(score);
    chosen = form;
  }
  // The winning score is not uniform, so the salt comes from a hash of it.
  const protocol::Bytes seed = scram_hmac(mechanism, user_key, protocol::as_text(highest));
  return {.salt = salt_in_form(chosen, seed), .iterations = chosen.iterations};
}

}  // namespace braid::broker
