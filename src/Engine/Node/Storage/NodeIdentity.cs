using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;

namespace GrainDb.Engine.Storage;

/// <summary>
/// <c>node.json</c>: the identity of a data directory. It is written when the directory is first used, and replaced
/// when the node joins a database. A new, empty directory gets a new incarnation, so other nodes notice the
/// replacement.
/// </summary>
/// <param name="Node">The node's stable name.</param>
/// <param name="Incarnation">A random id from the first use of the directory.</param>
/// <param name="DatabaseId">The directory's database; null before the node has joined one.</param>
internal sealed record NodeIdentity(string Node, Guid Incarnation, Guid? DatabaseId)
{
    public const string FileName = "node.json";

    /// <summary>
    /// Names a database in a message. Its whole id signs transaction ids, and any API key can read why a node is not
    /// ready.
    /// </summary>
    public static string NameOf(Guid database) => database.ToString("N")[..8];

    /// <exception cref="NodeStartException">
    /// The directory belongs to another node, or a new node would get a name that no URL path can contain. Existing
    /// nodes with such a name may keep it.
    /// </exception>
    public static NodeIdentity LoadOrCreate(IWalFileSystem files, string directory, string node, Func<Guid> newId)
    {
        var path = Path.Combine(directory, FileName);
        if (files.IsMissing(path))
        {
            if (node is "." or "..") // clients and servers remove these from a path (RFC 3986, section 5.2.4)
                throw new NodeStartException(
                    $"a node cannot be called '{node}', because no URL path can contain that name; choose another one"
                );
            var created = new NodeIdentity(node, newId(), null);
            created.Save(files, directory);
            return created;
        }

        NodeIdentity? identity;
        try
        {
            identity = JsonSerializer.Deserialize(
                DurableFile.ReadAll(files, path),
                NodeIdentityJson.Default.NodeIdentity
            );
        }
        catch (JsonException exception)
        {
            throw new WalCorruptionException(path, 0, exception.Message);
        }

        if (identity is null)
            throw new WalCorruptionException(path, 0, "the file contains null");
        if (identity.Node != node)
            throw new NodeStartException(
                $"the data directory {directory} belongs to node '{identity.Node}', not to '{node}'"
            );
        return identity;
    }

    /// <summary>Null if the file is missing or unusable. <see cref="LoadOrCreate"/> tells why.</summary>
    public static Guid? FindIncarnation(IWalFileSystem files, string directory, string node)
    {
        try
        {
            return files.FileExists(Path.Combine(directory, FileName))
                ? LoadOrCreate(files, directory, node, Guid.NewGuid).Incarnation
                : null;
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException or NodeStartException)
        {
            return null;
        }
    }

    public void Save(IWalFileSystem files, string directory) =>
        DurableFile.Replace(
            files,
            Path.Combine(directory, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, NodeIdentityJson.Default.NodeIdentity)
        );
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(NodeIdentity))]
internal sealed partial class NodeIdentityJson : JsonSerializerContext;
