"""Writes a container image for several platforms: image.py VERSION FILE PLATFORM=FOLDER...

FILE is a tar of an OCI image layout. FOLDER has the program and its licences. All times are
SOURCE_DATE_EPOCH, so the same folders and the same package ca-certificates make the same bytes.
"""
import gzip
import hashlib
import io
import json
import os
import pathlib
import sys
import tarfile
import time

NAME = "ghcr.io/edgeraft/edgeraft:latest"  # after `podman load`
USER = 65532  # the number that images without a list of users commonly take
EPOCH = int(os.environ["SOURCE_DATE_EPOCH"])
OCI = "application/vnd.oci.image."


def add(tar, name, data=None, mode=0o755, owner=0):
    """Adds a file to a tar, or a directory if there is no data."""
    entry = tarfile.TarInfo(name)
    entry.type = tarfile.DIRTYPE if data is None else tarfile.REGTYPE
    entry.size, entry.mode, entry.mtime = len(data or b""), mode, EPOCH
    entry.uid = entry.gid = owner
    tar.addfile(entry, io.BytesIO(data or b""))


def ca_roots() -> bytes:
    """Returns Mozilla's roots, for mqtts. The bundle in /etc may also have private ones of the build machine."""
    files = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    if not files:
        sys.exit("image.py: there are no CA certificates; install the package ca-certificates")
    return b"".join(file.read_bytes().rstrip() + b"\n" for file in files)


def layer(folder):
    """Returns the root file system as a tar."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name in "run", "tmp", "usr", "usr/bin", "usr/share", "usr/share/doc", "usr/share/doc/edgeraft", "var", "var/lib":
            add(tar, name, mode=0o1777 if name == "tmp" else 0o755)
        add(tar, "usr/bin/edgeraft", (folder / "edgeraft").read_bytes())
        for name in "LICENSE", "NOTICES":
            add(tar, f"usr/share/doc/edgeraft/{name}", (folder / name).read_bytes(), mode=0o644)
        for name in "etc", "etc/ssl", "etc/ssl/certs":
            add(tar, name)
        add(tar, "etc/ssl/certs/ca-certificates.crt", ca_roots(), mode=0o644)
        # A new volume takes its owner and mode from the directory.
        add(tar, "run/edgeraft", owner=USER)
        add(tar, "var/lib/edgeraft", mode=0o700, owner=USER)
    return out.getvalue()


def write(version, file, platforms):
    blobs = {}

    def blob(kind, data, **more):
        """Stores data, and returns its descriptor."""
        if not isinstance(data, bytes):
            data = json.dumps(data).encode()
        digest = hashlib.sha256(data).hexdigest()
        blobs[digest] = data
        return {"mediaType": OCI + kind, "digest": "sha256:" + digest, "size": len(data), **more}

    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH))
    labels = {
        "org.opencontainers.image.source": "https://github.com/edgeraft/edgeraft",
        "org.opencontainers.image.version": version,
        "org.opencontainers.image.licenses": "Apache-2.0",
    }
    manifests = []
    for name, folder in platforms:
        platform = dict(zip(("os", "architecture", "variant"), name.split("/")))
        root = layer(pathlib.Path(folder))
        config = blob("config.v1+json", {
            "created": created,
            **platform,
            "config": {
                "User": f"{USER}:{USER}",
                # The variables of systemd.exec(5) give the paths of the packaged agent to a user who is not root.
                "Env": ["PATH=/usr/bin", "STATE_DIRECTORY=/var/lib/edgeraft", "RUNTIME_DIRECTORY=/run/edgeraft",
                        "CONFIGURATION_DIRECTORY=/etc/edgeraft"],
                "Entrypoint": ["/usr/bin/edgeraft"],
                "Cmd": ["run"],
                "Volumes": {"/var/lib/edgeraft": {}},
                "Labels": labels,
            },
            "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(root).hexdigest()]},
            "history": [{"created": created, "created_by": "packaging/image/image.py"}],
        })
        manifests.append(blob("manifest.v1+json", {
            "schemaVersion": 2,
            "mediaType": OCI + "manifest.v1+json",
            "config": config,
            "layers": [blob("layer.v1.tar+gzip", gzip.compress(root, mtime=0))],
        }, platform=platform))
    index = {"schemaVersion": 2, "mediaType": OCI + "index.v1+json"}
    image = blob("index.v1+json", {**index, "manifests": manifests},
                 annotations={"org.opencontainers.image.ref.name": NAME})
    with tarfile.open(file, "w", format=tarfile.USTAR_FORMAT) as tar:
        add(tar, "oci-layout", b'{"imageLayoutVersion": "1.0.0"}', mode=0o644)
        add(tar, "index.json", json.dumps({**index, "manifests": [image]}).encode(), mode=0o644)
        add(tar, "blobs")
        add(tar, "blobs/sha256")
        for digest, data in blobs.items():
            add(tar, f"blobs/sha256/{digest}", data, mode=0o644)


write(sys.argv[1], sys.argv[2], [argument.split("=", 1) for argument in sys.argv[3:]])
