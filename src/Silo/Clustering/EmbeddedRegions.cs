using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// The regions of an embedded database: <c>regions.json</c>. Regions and nodes can be added, and none can be taken
/// away.
/// </summary>
/// <param name="Regions">The database was created in the first one.</param>
/// <param name="Nodes">How many nodes each region has.</param>
/// <param name="AtCreation">
/// How many it had when the database was created. The list of bootstrap nodes must stay the same for ever.
/// </param>
internal sealed record EmbeddedRegions(IReadOnlyList<string> Regions, int Nodes, int AtCreation)
{
    private const int MaxNodes = 32;

    /// <summary>The regions with which the database starts; null for an embedded cluster without regions.</summary>
    /// <exception cref="StartRefusedException">The data directory does not fit the settings.</exception>
    public static EmbeddedRegions? Prepare(EmbeddedOptions options)
    {
        var (data, path) = (options.DataDirectory, Path.Combine(options.DataDirectory, "regions.json"));
        var known = Load(path);
        var given = $"{Settings.Regions.Option} {string.Join(',', options.Regions)}";
        if (options.Regions.Count == 0)
            return known is null
                ? null
                : throw new StartRefusedException(
                    $"{data} holds a database with regions; "
                        + $"start it with {Settings.Regions.Option} {string.Join(',', known.Regions)}"
                );
        if (known is null && (EmbeddedSize.Exists(data) || Founding.FindNode(data, Founding.HasData) is not null))
            throw new StartRefusedException(
                $"{given}: {data} holds a database that was made without {Settings.Regions.Option}; "
                    + $"name another directory with {Settings.Data.Option}"
            );
        if (known?.Regions.Except(options.Regions, StringComparer.Ordinal).FirstOrDefault() is { } dropped)
            throw new StartRefusedException(
                $"{given}: the database in {data} also has region {dropped}, and cannot drop it; "
                    + $"its regions are {string.Join(',', known.Regions)}"
            );
        var nodes = options.IsSized ? options.Nodes : known?.Nodes ?? 1;
        if (nodes < known?.Nodes)
            throw new StartRefusedException(
                $"{Settings.Nodes.Option} {nodes}: each region in {data} has {known.Nodes} nodes; "
                    + "with regions that number can only grow"
            );
        if (nodes * options.Regions.Count > MaxNodes)
            throw new StartRefusedException(
                $"{given}: with {nodes} nodes each, that is more than the {MaxNodes} nodes that one process runs"
            );
        var wanted = new EmbeddedRegions(
            [.. (known?.Regions ?? []).Union(options.Regions, StringComparer.Ordinal)],
            nodes,
            known?.AtCreation ?? nodes
        );
        DurableFile.Replace(
            new NativeFileSystem(),
            path,
            JsonSerializer.SerializeToUtf8Bytes(wanted, EmbeddedRegionsJson.Default.EmbeddedRegions)
        );
        return wanted;
    }

    /// <summary>The HTTP address of each region of the settings, in their order.</summary>
    /// <exception cref="StartRefusedException">There are not so many ports after the first.</exception>
    public static IReadOnlyList<HttpBinding> Addresses(EmbeddedOptions options)
    {
        var (http, count) = (options.Http, options.Regions.Count);
        if (!http.IsAnyPort && http.Port + count - 1 > IPEndPoint.MaxPort)
            throw new StartRefusedException(
                $"{Settings.Http.Option} {http.Url}: {count} regions need {count} ports from this one on, "
                    + $"and the last port is {IPEndPoint.MaxPort}"
            );
        var ports = http.IsAnyPort
            ? FreePorts.Take(http.Address ?? IPAddress.Loopback, count).Prepend(http.Port).Distinct().Take(count)
            : Enumerable.Range(http.Port, count);
        return [.. ports.Select(port => http with { Port = port })];
    }

    /// <summary>
    /// <c>eu1</c>, or <c>eu-west-2-1</c> if the region's name ends with a digit. Names of regions do not end with a
    /// hyphen, so no two nodes get one name.
    /// </summary>
    public static string NodeName(string region, int number) =>
        char.IsAsciiDigit(region[^1]) ? $"{region}-{number}" : $"{region}{number}";

    private static EmbeddedRegions? Load(string path)
    {
        if (new NativeFileSystem().IsMissing(path))
            return null;
        try
        {
            return
                JsonSerializer.Deserialize(File.ReadAllBytes(path), EmbeddedRegionsJson.Default.EmbeddedRegions)
                    is { Regions.Count: > 0, Nodes: > 0, AtCreation: > 0 } known
                ? known
                : throw new JsonException("a member is missing or zero");
        }
        catch (JsonException exception)
        {
            throw new StartRefusedException(
                $"{path} is damaged; it must hold the regions and their size, "
                    + "as in {\"regions\":[\"eu\",\"us\"],\"nodes\":1,\"atCreation\":1}",
                exception
            );
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(EmbeddedRegions))]
internal sealed partial class EmbeddedRegionsJson : JsonSerializerContext;
