#include "broker/transport/store_formats.h"

namespace braid::broker {

ParsedStore parse_store(std::string_view content, const std::string& password, StoreCipher& cipher) {
  constexpr char kAsn1Sequence = 0x30;
  if (content.empty()) return Failure{"is empty"};
  if (content.starts_with("\xFE\xED\xFE\xED") || content.starts_with("\xCE\xCE\xCE\xCE"))
    return parse_jks_store(content, password);
  // Text may start with that byte too, which is the digit 0.
  const bool is_asn1 = content.starts_with(kAsn1Sequence) && content.find('\x02') != std::string_view::npos;
  if (is_asn1 && parse_certificate(content))
    return Failure{"is a DER certificate, not a store; convert it with: openssl x509 -inform DER"};
  if (is_asn1) return parse_pkcs12_store(content, password, cipher);
  if (content.find("-BEGIN ") != std::string_view::npos) return parse_pem_store(content);
  return Failure{"is neither PEM nor PKCS12, JKS or JCEKS"};
}

}  // namespace braid::broker
