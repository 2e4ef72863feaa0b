#include "broker/transport/distinguished_name.h"

#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "broker/config/value.h"
#include "protocol/base/hex.h"

namespace braid::broker {
namespace {

/// Copies and frees a buffer that OpenSSL allocated. A negative size is OpenSSL's failure.
std::string take_buffer(unsigned char* data, int size) {
  std::string text(data, data + std::max(size, 0));
  OPENSSL_free(data);
  return text;
}

void append_escaped(std::string_view value, std::string& text) {
  const std::size_t first = value.find_first_not_of(' ');
  const std::size_t last = value.find_last_not_of(' ');
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || std::string_view(",=+<>#;\"\\").find(value[i]) != std::string_view::npos) text += '\\';
    text += value[i];
  }
}

void append_attribute(const X509_NAME_ENTRY& entry, std::string& text) {
  constexpr std::array kKeywords{NID_commonName,       NID_localityName,           NID_stateOrProvinceName,
                                 NID_organizationName, NID_organizationalUnitName, NID_countryName,
                                 NID_streetAddress,    NID_domainComponent,        NID_userId};
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(&entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(&entry);
  const int nid = OBJ_obj2nid(type);
  unsigned char* data = nullptr;
  if (const int size = std::ranges::count(kKeywords, nid) > 0 ? ASN1_STRING_to_UTF8(&data, value) : -1; size >= 0) {
    text.append(upper_case(OBJ_nid2sn(nid))).push_back('=');
    append_escaped(take_buffer(data, size), text);
    return;
  }
  std::array<char, 256> oid{};
  OBJ_obj2txt(oid.data(), oid.size(), type, 1);
  const int size = i2d_ASN1_PRINTABLE(value, &data);
  text.append(oid.data()).append("=#").append(protocol::to_hex(protocol::as_bytes(take_buffer(data, size))));
}

}  // namespace

std::string distinguished_name(const X509_NAME& name) {
  const auto set_of = [&](int index) { return X509_NAME_ENTRY_set(X509_NAME_get_entry(&name, index)); };
  std::string text;
  // Relative names are written last to first, but the attributes within one keep their order.
  for (int end = X509_NAME_entry_count(&name); end > 0;) {
    int begin = end - 1;
    while (begin > 0 && set_of(begin - 1) == set_of(begin)) --begin;
    for (int i = begin; i < end; ++i) {
      if (!text.empty()) text += i == begin ? ',' : '+';
      append_attribute(*X509_NAME_get_entry(&name, i), text);
    }
    end = begin;
  }
  return text;
}

}  // namespace braid::broker
