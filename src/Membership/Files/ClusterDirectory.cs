using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;

namespace GrainDb.Membership.Files;

/// <summary>
/// The files of <c>DATA/NODE/cluster</c>, as docs/formats/cluster.md lists them. Each is replaced atomically and
/// durably. Only the server's user can enter. Reading or deleting a file throws while the directory is away.
/// </summary>
/// <param name="ownership">Of the node's directory; null for a command that ends at once.</param>
internal sealed class ClusterDirectory(string path, DirectoryOwnership? ownership = null)
{
    public const string FoundingName = "founding.json";

    public string Path => path;

    public IWalFileSystem Files { get; } =
        ownership is null ? new NativeFileSystem() : new AnchoredFileSystem(new NativeFileSystem(), ownership);

    public string ReplicaPath => In("replica");

    /// <summary>The authority's certificate.</summary>
    public string? Authority
    {
        get => ReadText("ca.pem");
        set => WriteText("ca.pem", value);
    }

    /// <summary>The node has joined once this exists, so it is written last.</summary>
    public NodeCertificate? Certificate
    {
        get
        {
            try
            {
                return ReadText(MemberOptions.CertificateFile) is { } pem ? new NodeCertificate(pem) : null;
            }
            catch (Exception exception) when (exception is CryptographicException or ArgumentException)
            {
                throw Damaged(MemberOptions.CertificateFile, exception);
            }
        }
        set => WriteText(MemberOptions.CertificateFile, value?.Pem);
    }

    public Origin? Origin
    {
        get => Read("origin.json", FileJson.Default.Origin);
        set => Write("origin.json", value, FileJson.Default.Origin);
    }

    /// <summary>Null also if the file is damaged: other nodes tell the addresses again.</summary>
    public NodeAddress[]? Addresses
    {
        get
        {
            try
            {
                return Read("addresses.json", FileJson.Default.NodeAddressArray);
            }
            catch (StartRefusedException)
            {
                return null;
            }
        }
        set => Write("addresses.json", value, FileJson.Default.NodeAddressArray);
    }

    public ReplicaIdentity? Replica
    {
        get => Read("replica.json", FileJson.Default.ReplicaIdentity);
        set => Write("replica.json", value, FileJson.Default.ReplicaIdentity);
    }

    /// <summary>It exists only on the first node, until the group has its first value.</summary>
    public FoundingFile? Founding
    {
        get => Read(FoundingName, FileJson.Default.FoundingFile);
        set => Write(FoundingName, value, FileJson.Default.FoundingFile);
    }

    /// <summary>It exists only while a new node asks whether it founds its region.</summary>
    public RegionClaim? Claim
    {
        get => Read("claim.json", FileJson.Default.RegionClaim);
        set => Write("claim.json", value, FileJson.Default.RegionClaim);
    }

    /// <summary>Whether the node has joined a group, or begins one.</summary>
    public bool HasJoined => Files.FileExists(In(FoundingName)) || Files.FileExists(In(MemberOptions.CertificateFile));

    /// <summary>
    /// The admin key that <c>init</c> gave out. It exists only on the first node, until that has created the database
    /// and stored the key.
    /// </summary>
    public ApiKey? FirstKey
    {
        get => Read("first-key.json", FileJson.Default.ApiKey);
        set => Write("first-key.json", value, FileJson.Default.ApiKey);
    }

    /// <summary>
    /// Each round of a wait for other nodes calls this. Such a wait may have no end while the node lacks its real
    /// directory, and no host watches that yet.
    /// </summary>
    /// <exception cref="StartRefusedException">The node's directory is lost to this process for good.</exception>
    public void ThrowIfLost()
    {
        if (ownership?.Check() is { IsFinal: true } loss)
            throw new StartRefusedException(loss.Reason);
    }

    public void Create()
    {
        SecretFile.CreateDirectory(path);
        Files.SyncDirectory(System.IO.Path.GetDirectoryName(path)!);
    }

    /// <summary>
    /// Releases up to 0.3.0 vote in the group before they read the node's manifest. This stops them before that. The
    /// manifest protects the data without it, so a failure does not count.
    /// </summary>
    public void StopEarlierReleases()
    {
        var stop = System.IO.Path.Combine(ReplicaPath, StopSegment.Name);
        try
        {
            if (!Files.FileExists(stop))
                DurableFile.Replace(Files, stop, StopSegment.Content());
        }
        catch (IOException)
        {
            // The next start tries again.
        }
    }

    private string In(string name) => System.IO.Path.Combine(path, name);

    private string? ReadText(string name) =>
        Files.IsMissing(In(name)) ? null : Encoding.UTF8.GetString(DurableFile.ReadAll(Files, In(name)));

    /// <summary>Null deletes the file.</summary>
    private void WriteText(string name, string? text)
    {
        if (text is not null)
        {
            DurableFile.Replace(Files, In(name), Encoding.UTF8.GetBytes(text));
        }
        else if (!Files.IsMissing(In(name)))
        {
            Files.Delete(In(name));
            Files.SyncDirectory(path);
        }
    }

    private T? Read<T>(string name, JsonTypeInfo<T> type)
    {
        try
        {
            return ReadText(name) is { } text ? JsonSerializer.Deserialize(text, type) : default;
        }
        catch (JsonException exception)
        {
            throw Damaged(name, exception);
        }
    }

    private void Write<T>(string name, T? value, JsonTypeInfo<T> type) =>
        WriteText(name, value is null ? null : JsonSerializer.Serialize(value, type));

    private StartRefusedException Damaged(string name, Exception cause) =>
        new(
            $"{In(name)} is damaged; restore it, or delete {path} and let the node join again with a token. "
                + "If it is the only voter, begin the membership anew",
            cause
        );
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(ClusterRecord))]
[JsonSerializable(typeof(FoundingFile))]
[JsonSerializable(typeof(Origin))]
[JsonSerializable(typeof(RegionClaim))]
[JsonSerializable(typeof(NodeAddress[]))]
[JsonSerializable(typeof(ReplicaIdentity))]
[JsonSerializable(typeof(ApiKey))]
internal sealed partial class FileJson : JsonSerializerContext;
