# build_site.py runs MkDocs with this file, on a copy of the pages.
site_name: Braid
docs_dir: !ENV BRAID_SITE_PAGES
use_directory_urls: false  # a browser does not open a folder's index.html from a file: URL
strict: true
theme:
  name: null
  custom_dir: theme
plugins: []  # the built-in search fetches its index, which a page cannot do from a file: URL
hooks: [hooks.py]
