#include "broker/transport/store_entries.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <array>

#include "broker/transport/limits.h"

namespace braid::broker {
namespace {

const Certificate* find_stored_issuer(const std::vector<Certificate>& chain, const StoreEntries& store) {
  for (const auto* const candidates : {&store.untrusted, &store.trusted}) {
    for (const Certificate& candidate : *candidates) {
      const auto is_candidate = [&](const Certificate& each) { return X509_cmp(each.get(), candidate.get()) == 0; };
      if (X509_check_issued(candidate.get(), chain.back().get()) == X509_V_OK &&
          std::ranges::none_of(chain, is_candidate))
        return &candidate;
    }
  }
  return nullptr;
}

}  // namespace

Certificate parse_certificate(std::string_view der) {
  const unsigned char* at = octets_of(der);
  return Certificate(d2i_X509(nullptr, &at, static_cast<long>(der.size())));
}

Certificate share_certificate(const Certificate& certificate) {
  X509_up_ref(certificate.get());
  return Certificate(certificate.get());
}

std::vector<Certificate> chain_in_store(const Certificate& own, const StoreEntries& store) {
  std::vector<Certificate> chain;
  for (const Certificate* next = &own; next != nullptr; next = find_stored_issuer(chain, store)) {
    chain.push_back(share_certificate(*next));
    if (chain.size() == kChainCertificatesMax || X509_self_signed(next->get(), 0) == 1) break;
  }
  return chain;
}

std::string_view asn1_bytes(const ASN1_STRING* string) {
  if (string == nullptr) return {};
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
          static_cast<std::size_t>(ASN1_STRING_length(string))};
}

std::string oid_text(const ASN1_OBJECT* object) {
  std::array<char, 128> text{};
  OBJ_obj2txt(text.data(), text.size(), object, 1);
  return text.data();
}

}  // namespace braid::broker
