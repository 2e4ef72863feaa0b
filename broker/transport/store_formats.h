#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/transport/store_cipher.h"
#include "broker/transport/store_entries.h"

namespace braid::broker {

/// Nothing if the store rejects the password. A problem's text continues the name of the store.
using ParsedStore = Outcome<std::optional<StoreEntries>>;

/// Recognizes the format by content, as Java opens a PKCS12 file under the default type JKS too. As in Java, an empty
/// password skips the integrity check.
ParsedStore parse_store(std::string_view content, const std::string& password, StoreCipher& cipher);

/// Every certificate is trusted, and is in the chain of the first key.
ParsedStore parse_pem_store(std::string_view text);
ParsedStore parse_pkcs12_store(std::string_view content, const std::string& password, StoreCipher& cipher);
/// JKS or JCEKS.
ParsedStore parse_jks_store(std::string_view content, const std::string& password);

}  // namespace braid::broker
