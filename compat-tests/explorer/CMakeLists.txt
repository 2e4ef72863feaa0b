# The explorer's API, and its pages in headless Chromium. Debian's Selenium package belongs to the system Python.
foreach(kind api browser cluster)
  braid_python_test(explorer.${kind} ${kind}_test.py SYSTEM_PYTHON)
endforeach()
