#include <openssl/pkcs12.h>

#include <algorithm>
#include <utility>

#include "broker/config/value.h"
#include "broker/transport/store_formats.h"

namespace braid::broker {
namespace {

/// The attribute with which Java marks a trusted certificate.
constexpr std::string_view kTrustedKeyUsage = "2.16.840.1.113894.746875.1.1";
constexpr std::string_view kDamagedPkcs12 = "is a truncated or damaged PKCS12 file, or another kind of DER file";

void free_safes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }
void free_bags(STACK_OF(PKCS12_SAFEBAG) * bags) { sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free); }
using Bags = CHandle<STACK_OF(PKCS12_SAFEBAG), free_bags>;

struct BagAttributes {
  std::string alias = {};
  std::string key_id = {};
  bool trusted = false;
};

BagAttributes attributes_of(PKCS12_SAFEBAG* bag) {
  BagAttributes found;
  if (char* const name = PKCS12_get_friendlyname(bag)) {
    found.alias = name;
    OPENSSL_free(name);
  }
  const ASN1_TYPE* const id = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
  if (id != nullptr && id->type == V_ASN1_OCTET_STRING) found.key_id = asn1_bytes(id->value.octet_string);
  const auto* const all = PKCS12_SAFEBAG_get0_attrs(bag);
  for (int i = 0; i < X509at_get_attr_count(all); ++i)
    if (oid_text(X509_ATTRIBUTE_get0_object(X509at_get_attr(all, i))) == kTrustedKeyUsage) found.trusted = true;
  return found;
}

template <class T>
std::string der_of(const T* value, int (*encode)(const T*, unsigned char**)) {
  unsigned char* data = nullptr;
  const int size = encode(value, &data);
  std::string der(data, data + std::max(size, 0));
  OPENSSL_free(data);
  return der;
}

/// Reads the bags itself, because PKCS12_parse() drops the attributes, all keys but one, and the cause of a failure.
class Pkcs12Reader {
 public:
  Pkcs12Reader(const std::string& password, StoreCipher& cipher) : password_(password), cipher_(cipher) {}

  ParsedStore read(PKCS12& file) {
    const CHandle<STACK_OF(PKCS7), free_safes> safes(PKCS12_unpack_authsafes(&file));
    if (!safes) return Failure{std::string(kDamagedPkcs12)};
    const bool checks_mac = !password_.empty() && PKCS12_mac_present(&file) == 1;
    if (checks_mac) {
      TRY(const bool matches, mac_matches(file));
      if (!matches) return std::nullopt;
    }
    for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
      TRY(const Bags bags, open_safe(*sk_PKCS7_value(safes.get(), i)));
      if (!bags && checks_mac) return Failure{"has different passwords for integrity and for encryption"};
      if (!bags) return std::nullopt;
      for (int j = 0; j < sk_PKCS12_SAFEBAG_num(bags.get()); ++j) {
        TRY_DO(add_bag(sk_PKCS12_SAFEBAG_value(bags.get(), j)));
      }
    }
    for (std::size_t i = 0; i < store_.keys.size(); ++i)
      if (const Certificate* const own = certificate_of(key_attributes_[i]))
        store_.keys[i].chain = chain_in_store(*own, store_);
    return std::move(store_);
  }

 private:
  Outcome<bool> mac_matches(PKCS12& file) {
    const X509_ALGOR* algorithm = nullptr;
    const ASN1_INTEGER* iterations = nullptr;
    PKCS12_get0_mac(nullptr, &algorithm, nullptr, &iterations, &file);
    const std::string oid = oid_text(algorithm->algorithm);
    const CHandle<EVP_MD, EVP_MD_free> digest(EVP_MD_fetch(nullptr, oid.c_str(), nullptr));
    if (!digest)
      return Failure{"has an integrity check with the unsupported algorithm " + oid +
                     "; export it again with an HMAC such as SHA-256"};
    TRY_DO(cipher_.spend(iterations != nullptr ? ASN1_INTEGER_get(iterations) : 1));
    return PKCS12_verify_mac(&file, password_.c_str(), -1) == 1;
  }

  /// Null if the password does not decrypt it.
  Outcome<Bags> open_safe(PKCS7& safe) {
    const int type = OBJ_obj2nid(safe.type);
    if (type != NID_pkcs7_data && type != NID_pkcs7_encrypted)
      return Failure{"is protected with a public key, which is not supported"};
    if (safe.d.ptr == nullptr) return Failure{std::string(kDamagedPkcs12)};
    if (type == NID_pkcs7_data) {
      Bags bags(PKCS12_unpack_p7data(&safe));
      if (!bags) return Failure{std::string(kDamagedPkcs12)};
      return bags;
    }
    const PKCS7_ENC_CONTENT& content = *safe.d.encrypted->enc_data;
    TRY(ASN1_VALUE* const bags,
        cipher_.decrypt(*content.algorithm, asn1_bytes(content.enc_data), password_, ASN1_ITEM_rptr(PKCS12_SAFEBAGS)));
    return Bags(reinterpret_cast<STACK_OF(PKCS12_SAFEBAG)*>(bags));
  }

  Outcome<> add_bag(PKCS12_SAFEBAG* bag) {
    BagAttributes attributes = attributes_of(bag);
    const int type = PKCS12_SAFEBAG_get_nid(bag);
    if (type == NID_keyBag || type == NID_pkcs8ShroudedKeyBag) {
      const bool encrypted = type == NID_pkcs8ShroudedKeyBag;
      std::string der = encrypted ? der_of(PKCS12_SAFEBAG_get0_pkcs8(bag), i2d_X509_SIG)
                                  : der_of(PKCS12_SAFEBAG_get0_p8inf(bag), i2d_PKCS8_PRIV_KEY_INFO);
      if (store_.keys.size() == kStoreKeysMax)
        return Failure{std::string("has more than ").append(std::to_string(kStoreKeysMax)) + " private keys"};
      store_.keys.push_back({.alias = attributes.alias, .der = std::move(der), .encrypted = encrypted});
      key_attributes_.push_back(std::move(attributes));
    } else if (type == NID_certBag) {
      Certificate certificate(PKCS12_SAFEBAG_get1_cert(bag));
      if (!certificate) return Failure{"contains a malformed certificate"};
      (attributes.trusted ? store_.trusted : store_.untrusted).push_back(std::move(certificate));
      if (!attributes.trusted) untrusted_attributes_.push_back(std::move(attributes));
    }
    return {};
  }

  /// Prefers a match of both the key id and the alias, then of the id, then of the alias. Null if nothing matches.
  const Certificate* certificate_of(const BagAttributes& key) const {
    const Certificate* best = nullptr;
    int best_rank = 0;
    for (std::size_t i = 0; i < untrusted_attributes_.size(); ++i) {
      const BagAttributes& each = untrusted_attributes_[i];
      const bool same_id = each.key_id == key.key_id && (!key.key_id.empty() || i == 0);
      const int rank = (same_id ? 2 : 0) + (!key.alias.empty() && equal_ignoring_case(each.alias, key.alias) ? 1 : 0);
      if (rank <= best_rank) continue;
      best = &store_.untrusted[i];
      best_rank = rank;
    }
    return best;
  }

  const std::string& password_;
  StoreCipher& cipher_;
  StoreEntries store_;
  std::vector<BagAttributes> key_attributes_;        // parallel to store_.keys
  std::vector<BagAttributes> untrusted_attributes_;  // parallel to store_.untrusted
};

}  // namespace

ParsedStore parse_pkcs12_store(std::string_view content, const std::string& password, StoreCipher& cipher) {
  const unsigned char* at = octets_of(content);
  const CHandle<PKCS12, PKCS12_free> file(d2i_PKCS12(nullptr, &at, static_cast<long>(content.size())));
  if (!file) return Failure{std::string(kDamagedPkcs12)};
  return Pkcs12Reader(password, cipher).read(*file);
}

}  // namespace braid::broker
