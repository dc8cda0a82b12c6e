# Pages that have moved. Each line has the old name and the new one, as _toc.yml writes them; the new
# one may end with an anchor. The website keeps a page at the old address that leads to the new one:
#
#     book/old-name: book/new-name#a-section
book/upgrading: CHANGELOG
book/your-own-code: book/use-the-package
