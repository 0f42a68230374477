"""Builds the package for pip and other installers (PEP 517 and PEP 660), with the standard library alone."""

from __future__ import annotations

import base64
import hashlib
import io
import re
import tarfile
import zipfile
from pathlib import Path

_ROOT = Path(__file__).resolve().parent.parent
[_VERSION] = re.findall(r'^__version__ = "(.+)"$', (_ROOT / "quorate/__init__.py").read_text("utf-8"), re.MULTILINE)
_RELEASE = f"quorate-{_VERSION}"
_METADATA = f"""\
Metadata-Version: 2.2
Name: quorate
Version: {_VERSION}
Summary: A client and a worker for Quorate
License: Apache-2.0
Classifier: Typing :: Typed
Requires-Python: >=3.9
""".encode()
_WHEEL = b"""\
Wheel-Version: 1.0
Generator: quorate_build
Root-Is-Purelib: true
Tag: py3-none-any
"""
_PACKAGE = ("quorate/*.py", "quorate/py.typed")


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return _write_wheel(wheel_directory, _read(*_PACKAGE))


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return _write_wheel(wheel_directory, {"quorate.pth": bytes(_ROOT) + b"\n"})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    name = f"{_RELEASE}.tar.gz"
    with tarfile.open(Path(sdist_directory, name), "w:gz") as archive:
        for path, content in {**_read(*_PACKAGE, "backend/*.py", "pyproject.toml"), "PKG-INFO": _METADATA}.items():
            entry = tarfile.TarInfo(f"{_RELEASE}/{path}")
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return name


def _read(*patterns: str) -> dict[str, bytes]:
    paths = sorted(path for pattern in patterns for path in _ROOT.glob(pattern))
    return {path.relative_to(_ROOT).as_posix(): path.read_bytes() for path in paths}


def _write_wheel(directory: str, files: dict[str, bytes]) -> str:
    name, info = f"{_RELEASE}-py3-none-any.whl", f"{_RELEASE}.dist-info"
    files = {**files, f"{info}/METADATA": _METADATA, f"{info}/WHEEL": _WHEEL}
    record = "".join(f"{path},sha256={_digest(content)},{len(content)}\n" for path, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    with zipfile.ZipFile(Path(directory, name), "w") as wheel:
        for path, content in files.items():
            # An entry has a fixed date, so the same sources give the same wheel.
            entry = zipfile.ZipInfo(path)
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return name


def _digest(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
