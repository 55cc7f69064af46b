using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Wal;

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

        var identity = Load(files, path);
        if (identity.Node != node)
            throw new NodeStartException(
                $"the data directory {directory} belongs to node '{identity.Node}', not to '{node}'"
            );
        return identity;
    }

    /// <summary>Null if the file is missing or unusable. <see cref="LoadOrCreate"/> tells why.</summary>
    public static NodeIdentity? TryLoad(IWalFileSystem files, string directory)
    {
        try
        {
            var path = Path.Combine(directory, FileName);
            return files.FileExists(path) ? Load(files, path) : null;
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="TryLoad"/>
    public static Guid? FindIncarnation(IWalFileSystem files, string directory, string node) =>
        TryLoad(files, directory) is { } identity && identity.Node == node ? identity.Incarnation : null;

    public void Save(IWalFileSystem files, string directory) =>
        DurableFile.Replace(
            files,
            Path.Combine(directory, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, NodeIdentityJson.Default.NodeIdentity)
        );

    private static NodeIdentity Load(IWalFileSystem files, string path)
    {
        try
        {
            return JsonSerializer.Deserialize(DurableFile.ReadAll(files, path), NodeIdentityJson.Default.NodeIdentity)
                ?? throw new WalCorruptionException(path, 0, "the file contains null");
        }
        catch (JsonException exception)
        {
            throw new WalCorruptionException(path, 0, exception.Message);
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(NodeIdentity))]
internal sealed partial class NodeIdentityJson : JsonSerializerContext;
