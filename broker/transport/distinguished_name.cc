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
  const std::size_t first = value.find_first_not_of(" \r");
  const std::size_t last = value.find_last_not_of(" \r");
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || std::string_view(",=+<>#;\"\\").find(value[i]) != std::string_view::npos) text += '\\';
    text += value[i];
  }
}

std::string dotted_oid(const ASN1_OBJECT& type) {
  const int size = std::max(OBJ_obj2txt(nullptr, 0, &type, 1), 0);
  std::string oid(static_cast<std::size_t>(size), '\0');
  OBJ_obj2txt(oid.data(), size + 1, &type, 1);
  return oid;
}

void append_attribute(const X509_NAME_ENTRY& entry, std::string& text) {
  constexpr std::array kKeywords{NID_commonName,       NID_localityName,           NID_stateOrProvinceName,
                                 NID_organizationName, NID_organizationalUnitName, NID_countryName,
                                 NID_streetAddress,    NID_domainComponent,        NID_userId};
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(&entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(&entry);
  const int nid = OBJ_obj2nid(type);
  constexpr std::array kTextTypes{V_ASN1_UTF8STRING, V_ASN1_PRINTABLESTRING, V_ASN1_IA5STRING, V_ASN1_T61STRING,
                                  V_ASN1_BMPSTRING};
  const bool has_keyword = std::ranges::count(kKeywords, nid) > 0;
  text.append(has_keyword ? upper_case(OBJ_nid2sn(nid)) : dotted_oid(*type)).push_back('=');
  const bool is_text = has_keyword && std::ranges::count(kTextTypes, ASN1_STRING_type(value)) > 0;
  unsigned char* data = nullptr;
  if (const int size = is_text ? ASN1_STRING_to_UTF8(&data, value) : -1; size >= 0)
    return append_escaped(take_buffer(data, size), text);
  const int size = i2d_ASN1_PRINTABLE(value, &data);
  text.append("#").append(protocol::to_hex(protocol::as_bytes(take_buffer(data, size))));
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
