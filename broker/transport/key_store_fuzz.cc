// The input is a store, opened with the seeds' password and with none, which skips the integrity check. The oracle:
// every certificate that a parser returns is real, and a problem has a text.
#include <openssl/err.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/transport/store_formats.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// The lowest count with which keytool writes a JCEKS seed.
constexpr std::int64_t kFuzzIterationsMax = 10'000;

void check_certificates(const std::vector<Certificate>& certificates) {
  for (const Certificate& each : certificates) protocol::check(each != nullptr, "a certificate was parsed");
}

void open_everything(std::string_view content, const std::string& password) {
  StoreCipher cipher(kFuzzIterationsMax);
  const ParsedStore parsed = parse_store(content, password, cipher);
  if (parsed.has_error()) return protocol::check(!parsed.error().message.empty(), "a problem has a text");
  if (!parsed->has_value()) return;
  const StoreEntries& store = **parsed;
  check_certificates(store.trusted);
  check_certificates(store.untrusted);
  for (const KeyEntry& key : store.keys) {
    check_certificates(key.chain);
    const Outcome<PrivateKey> opened = cipher.open_key(key, "password");
    if (opened.has_error()) protocol::check(!opened.error().message.empty(), "a problem has a text");
  }
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  for (const char* const password : {"password", ""})
    braid::broker::open_everything({reinterpret_cast<const char*>(data), size}, password);
  ERR_clear_error();
  return 0;
}
