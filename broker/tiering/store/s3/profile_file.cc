#include "broker/tiering/store/s3/profile_file.h"

#include <unistd.h>

#include <algorithm>

#include "broker/config/config_file.h"
#include "broker/config/text_encoding.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// A comment after a value needs a space before it, because a secret may contain '#' or ';'.
std::string_view without_profile_comment(std::string_view line) {
  for (const std::string_view mark : {" #", " ;", "\t#", "\t;"}) line = line.substr(0, line.find(mark));
  line = trimmed(line);
  return line.starts_with('#') || line.starts_with(';') ? std::string_view() : line;
}

/// `kind` is the word before the name with its space, or empty.
bool is_aws_section_header(std::string_view header, std::string_view kind, std::string_view name) {
  header = trimmed(header.substr(1, header.find(']') - 1));
  if (kind == "profile " && header == "default") return header == name;
  return header.starts_with(kind) && trimmed(header.substr(kind.size())) == name;
}

S3Fields parse_aws_section(std::string_view text, std::string_view kind, std::string_view name) {
  S3Fields fields;
  bool is_inside = false;
  std::string parent;  // such as "s3.", after a property without a value
  std::size_t parent_indent = 0;
  for (text = without_byte_order_mark(text); !text.empty();) {
    const std::string_view whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(whole.size() + 1, text.size()));
    const std::string_view line = without_profile_comment(whole);
    const std::size_t equals = line.find('=');
    if (line.starts_with('[')) {
      is_inside = is_aws_section_header(line, kind, name);
      parent.clear();
    } else if (is_inside && equals != std::string_view::npos) {
      std::string key(trimmed(line.substr(0, equals)));
      for (char& c : key)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
      const std::string_view value = trimmed(line.substr(equals + 1));
      const std::size_t indent = whole.find_first_not_of(" \t");
      if (indent <= parent_indent) parent.clear();
      if (!value.empty()) {
        fields[parent + key] = value;
      } else if (parent.empty()) {
        parent = key + ".";
        parent_indent = indent;
      }
    }
  }
  return fields;
}

}  // namespace

Outcome<S3Fields> load_aws_profile(const AwsProfileFiles& files, std::string_view name) {
  S3Fields fields;
  for (const bool is_config_file : {false, true}) {
    const std::string& path = is_config_file ? files.config_path : files.credentials_path;
    if (path.empty() || path == "/dev/null" || ::access(path.c_str(), F_OK) != 0) continue;
    const TextFile file = load_text_file(path);
    if (!file.problem.empty()) return Failure{"cannot get credentials from the profile file: " + file.problem};
    fields.merge(parse_aws_profile(file.text, name, is_config_file));
    if (is_config_file && fields.contains("services"))
      fields.merge(parse_aws_section(file.text, "services ", fields["services"]));
  }
  return fields;
}

S3Fields parse_aws_profile(std::string_view text, std::string_view name, bool is_config_file) {
  return parse_aws_section(text, is_config_file ? "profile " : "", name);
}

}  // namespace braid::broker
