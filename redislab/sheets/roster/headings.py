"""Recognize the headings of a student roster, in many languages, and find the row they are in."""

import re
import unicodedata
from collections.abc import Collection, Sequence

TITLE_ROWS_MAX = 30


def normalize_heading(cell: str) -> str:
    """Normalize a heading by removing accents, spaces, punctuation and case."""
    text = unicodedata.normalize("NFKD", cell.casefold())
    return "".join(letter for letter in text if letter.isalnum())


def heading_set(text: str) -> frozenset[str]:
    """Normalize a comma-separated list of headings into a set."""
    return frozenset(normalize_heading(each) for each in text.split(","))


NUMBER_HEADINGS = heading_set("number, no, nr, nummer, numero, 编号, 編號")
"""Headings of student numbers in some lists, and of row numbers in others."""
ROW_NUMBER_HEADINGS = heading_set(
    "序号, 序號, 番号, 번호, lfd nr, s no, sl no, sr no, serial no, serial number, row, row no,"
    "row number, index, pos, n, lp, seq"
)
_STUDENT_NUMBER_HEADINGS = heading_set(
    "student id, student number, student no, student nr, matriculation number, matriculation,"
    "matrikelnummer, matrikelnr, matrikel, matr nr, matr no, martikelnummer, numéro d'étudiant,"
    "numéro étudiant, n étudiant, número de matrícula, matricula, matricola, numero matricola,"
    "studentnummer, opiskelijanumero, numer albumu, nr albumu, indeks, öğrenci no,"
    "ogrenci numarasi, 学号, 學號, 学籍番号, 学生番号, 学生编号, номер студента, номер зачетки"
)
_ID_HEADINGS = heading_set(
    "id, id nr, id no, sis id, sis user id, id number, id nummer, kennung, 工号"
)
_LOGIN_HEADINGS = heading_set(
    "username, user, login, login id, sis login id, benutzername, nutzername, anmeldename,"
    "utilisateur, identifiant, usuario, utente, 用户名, 帐号, 账号"
)
_EMAIL_HEADINGS = heading_set(
    "email, email address, mail, e-mail-adresse, e-post, courriel, correo, 邮箱, 电子邮件,"
    "電子郵件, メール"
)
_EXTRA_ID_HEADINGS = heading_set(
    "학번, 考号, 学工号, 学籍号, roll no, roll number, reg no, registration no,"
    "registration number, enrollment no, enrollment number, enrolment number, candidate number,"
    "student code, org defined id, numéro d'identification, número de id,"
    "número de identificación, número de identificação, codice identificativo, numer id,"
    "индивидуальный номер, idナンバー, id号, user id, integration id"
)
_EXTRA_LOGIN_HEADINGS = heading_set(
    "ユーザー名, ユーザ名, net id, nom d'utilisateur, nombre de usuario, gebruikersnaam, логин"
)
_EXTRA_EMAIL_HEADINGS = heading_set(
    "adresse de courriel, adresse e-mail, dirección de correo, correo electrónico,"
    "indirizzo email, endereço de email, e-mailadres, adres e-mail, адрес электронной почты,"
    "メールアドレス, 电子邮件地址, 电子邮箱, 이메일, 이메일 주소, student email"
)
# A sheet's numbers are derived from the ID, so the column that a list's IDs come from must never
# change between releases. New headings belong in the groups after the first four.
ID_HEADING_GROUPS = (
    _STUDENT_NUMBER_HEADINGS,
    _ID_HEADINGS | NUMBER_HEADINGS,
    _LOGIN_HEADINGS,
    _EMAIL_HEADINGS,
    _EXTRA_ID_HEADINGS,
    _EXTRA_LOGIN_HEADINGS,
    _EXTRA_EMAIL_HEADINGS,
)
ALL_LOGIN_HEADINGS = _LOGIN_HEADINGS | _EXTRA_LOGIN_HEADINGS
ALL_EMAIL_HEADINGS = _EMAIL_HEADINGS | _EXTRA_EMAIL_HEADINGS
# Where a list has no IDs, the first of these columns stands in. The same rule applies.
NAME_AS_ID_HEADINGS = heading_set(
    "name, full name, student, student name, display name, name of student, vollständiger name,"
    "nom complet, nombre, nombre completo, nome completo, 姓名, 名字, 氏名, имя, фио, last name,"
    "surname, family name, nachname, familienname, nom, apellido, apellidos, cognome, 姓"
)
LAST_NAME_HEADINGS = heading_set(
    "last name, surname, family name, nachname, familienname, nom, nom de famille, apellido,"
    "apellidos, cognome, sobrenome, apelido, achternaam, nazwisko, efternamn, фамилия, 姓, 姓氏, 성"
)
FIRST_NAME_HEADINGS = heading_set(
    "first name, given name, given names, forename, vorname, prénom, nombres, nome próprio,"
    "voornaam, imię, förnamn, 名"
)
NAME_HEADINGS = (NAME_AS_ID_HEADINGS - LAST_NAME_HEADINGS) | heading_set(
    "이름, 学生姓名, 全名, nome, naam, namn, volledige naam, полное имя, nom et prénom,"
    "name vorname, nachname vorname, apellidos y nombre, last name first name"
)
_KNOWN_HEADINGS = NAME_HEADINGS.union(
    LAST_NAME_HEADINGS, FIRST_NAME_HEADINGS, *ID_HEADING_GROUPS, heading_set("identifier")
)
# Headings that can also be values in a student's row.
_AMBIGUOUS_HEADINGS = heading_set("no, student, user")
# Finds a term for a student ID inside a longer heading.
_COMPOUND_ID = re.compile(
    r"学号|學號|学籍番号|matrikel|matriculation|student'?s?[ _-]?(id|number|no|nr)\b"
    r"|\b(campus|university|school|college|person|learner)[ _-]?id\b"
)


def id_rank(heading: str) -> int | None:
    """Rank a heading as an ID column, with 0 the best. Return None if it is not an ID."""
    plain = normalize_heading(heading)
    for rank, group in enumerate(ID_HEADING_GROUPS):
        if plain in group:
            return rank
    if len(heading) <= 40 and _COMPOUND_ID.search(heading.casefold()):
        return ID_HEADING_GROUPS.index(_EXTRA_ID_HEADINGS)
    return None


def is_known(cell: str) -> bool:
    """Whether a cell is the heading of IDs or names."""
    return len(cell) <= 80 and (
        normalize_heading(cell) in _KNOWN_HEADINGS or id_rank(cell) is not None
    )


def heading_row(rows: Sequence[Sequence[str]], chosen: Collection[str] = ()) -> int | None:
    """Return the index of the heading row, if a heading is known or `chosen` by the instructor."""
    requested = {normalize_heading(each) for each in chosen} - {""}
    best: int | None = None
    best_known: list[str] = []
    for at, cells in enumerate(rows[:TITLE_ROWS_MAX]):
        known = [
            normalize_heading(cell)
            for cell in cells
            if is_known(cell) or normalize_heading(cell) in requested
        ]
        certain = [each for each in known if each not in _AMBIGUOUS_HEADINGS]
        if known and _is_student(rows, at):
            continue
        if best is None:
            is_value = not is_known(cells[0]) and any(cell.isdecimal() for cell in cells)
            if certain or (known and not is_value):
                best, best_known = at, known
        elif certain and known != best_known and at + 1 < len(rows) and not _has_colon(cells):
            # What looked like headings can be part of the title, as in "Name: | Databases".
            title = rows[best]
            if (
                len(certain) > len(best_known)
                or _count_filled(cells) > _count_filled(title)
                or (_count_filled(title) <= 2 and _has_digit(title) and not _has_digit(cells))
                or any(is_known(cell) and _has_colon([cell]) for cell in title)
            ):
                best, best_known = at, known
        elif not certain and any(re.fullmatch(r"\d{5,}|\S+@\S+", cell) for cell in cells[:1]):
            break
    return best


def _is_student(rows: Sequence[Sequence[str]], at: int) -> bool:
    """Whether a row is shaped like its neighbors, so that a "No" or "Name" in it is a value."""
    cells = rows[at]
    if not _has_digit(cells):
        return False
    if any(re.fullmatch(r"\S+@\S+", cell) for cell in cells):
        return True
    if at + 1 == len(rows):
        return any(re.fullmatch(r"[A-Za-z]{0,3}\d+", cell) for cell in cells)
    for other in (*rows[max(at - 1, 0) : at], rows[at + 1]):
        for cell, beside in zip(cells, other, strict=False):
            is_id = len(cell) >= 4 and re.fullmatch(r"[A-Za-z]{0,3}\d+", cell)
            if is_id and re.sub(r"\d", "0", cell) == re.sub(r"\d", "0", beside):
                return True
            if cell == beside and normalize_heading(cell) in _AMBIGUOUS_HEADINGS:
                return True
    # Headings can be numbers, such as weeks, but not numbers that count on from the row above.
    above = rows[at - 1] if at else ()
    return any(
        re.fullmatch(r"[0-9]{1,9}", cell) and str(int(cell) - 1) == beside
        for cell, beside in zip(cells, above, strict=False)
    )


def _count_filled(cells: Sequence[str]) -> int:
    return sum(map(bool, cells))


def _has_digit(cells: Sequence[str]) -> bool:
    return any(re.search(r"\d", cell) for cell in cells)


def _has_colon(cells: Sequence[str]) -> bool:
    return any(cell.endswith((":", "\uff1a")) for cell in cells)
