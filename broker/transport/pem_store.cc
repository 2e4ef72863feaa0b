#include <algorithm>
#include <cctype>
#include <utility>

#include "broker/config/value.h"
#include "broker/transport/store_formats.h"

namespace braid::broker {
namespace {

struct PemBody {
  std::string headers;
  std::string der;
};

/// As in Kafka, white space may be anywhere or missing, because PEM loses its layout in properties and YAML files.
std::optional<PemBody> decode_pem_body(std::string_view text) {
  PemBody body;
  std::string base64;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.find(':') == std::string_view::npos) {
      base64 += line;
    } else {
      body.headers.append(trimmed(line)).push_back('\n');
    }
  }
  std::erase_if(base64, [](unsigned char c) { return std::isspace(c) != 0; });
  base64.erase(base64.find_last_not_of("=-") + 1);
  const std::size_t size = base64.size() * 3 / 4;
  base64.resize((base64.size() + 3) / 4 * 4, '=');
  body.der.resize(base64.size());
  auto* const output = reinterpret_cast<unsigned char*>(body.der.data());
  if (size == 0 || EVP_DecodeBlock(output, octets_of(base64), static_cast<int>(base64.size())) < 0) return std::nullopt;
  body.der.resize(size);
  return body;
}

Outcome<> add_pem_block(std::string_view label, std::string_view text, StoreEntries& store) {
  const bool is_key = label.ends_with("PRIVATE KEY");
  if (!is_key && !label.ends_with("CERTIFICATE")) return {};
  std::optional<PemBody> body = decode_pem_body(text);
  if (!body) return Failure{"contains malformed PEM: a block is not base64"};
  if (is_key) {
    store.keys.push_back({.der = std::move(body->der),
                          .encrypted = label.starts_with("ENCRYPTED"),
                          .pem_headers = std::move(body->headers)});
    return {};
  }
  const unsigned char* at = octets_of(body->der);
  Certificate certificate(d2i_X509_AUX(nullptr, &at, static_cast<long>(body->der.size())));
  if (!certificate)
    return Failure{std::string("contains malformed PEM: cannot parse certificate ")
                       .append(std::to_string(store.trusted.size() + 1))};
  store.trusted.push_back(std::move(certificate));
  return {};
}

}  // namespace

ParsedStore parse_pem_store(std::string_view text) {
  constexpr std::string_view kBegin = "-BEGIN ";
  StoreEntries store;
  for (std::size_t begin = text.find(kBegin); begin != std::string_view::npos; begin = text.find(kBegin)) {
    const std::string_view before = text.substr(0, begin);
    const bool is_comment = trimmed(before.substr(before.find_last_of("\r\n") + 1)).starts_with('#');
    text.remove_prefix(begin + kBegin.size());
    if (is_comment) continue;
    const std::string_view label = text.substr(0, text.find('-'));
    text.remove_prefix(std::min(text.size(), text.find_first_not_of('-', label.size())));
    const std::size_t end = text.find("-END ");
    if (end == std::string_view::npos) return Failure{"contains malformed PEM: a block has no END line"};
    TRY_DO(add_pem_block(trimmed(label), text.substr(0, end), store));
    text.remove_prefix(end);
  }
  if (store.keys.empty()) return store;
  store.keys.resize(1);
  for (const Certificate& certificate : store.trusted)
    store.keys.front().chain.push_back(share_certificate(certificate));
  return store;
}

}  // namespace braid::broker
