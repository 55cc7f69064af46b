using System.Buffers;
using System.Globalization;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>The requests about sagas, for <see cref="HttpSagas"/> and the command. All documents are JSON.</summary>
internal static class SagaCalls
{
    private const string MediaType = "application/json";

    public static Call Define(string definition, int version, byte[] json) =>
        Call.Write(
                HttpMethod.Put,
                $"/v1/saga-definitions/{Segment(definition, nameof(definition))}/{version}",
                body: json,
                mediaType: MediaType
            )
            .Named("saga.define");

    public static Call Start(string definition, int? version, string id, ReadOnlyMemory<byte> input)
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        ArgumentException.ThrowIfNullOrEmpty(id);
        var body = Body([("id", id), ("definition", definition)], "input", input, version);
        return Post("/v1/sagas", body).Named("saga.start");
    }

    public static Call Get(string id) => Call.Harmless(HttpMethod.Get, PathOf(id)).Named("saga.get");

    /// <summary>Waits for the end, for a part of the client's time limit.</summary>
    /// <remarks>An attempt has at least half of the time limit, and an answer needs some of that.</remarks>
    public static Call Wait(string id, TimeSpan timeout) =>
        Call.Harmless(HttpMethod.Get, $"{PathOf(id)}?wait={Durations.Format(timeout / 4)}")
            .Named("saga.wait")
            .SkippingQueue();

    public static Call List(SagaFilter filter, string? cursor)
    {
        (string Name, string? Value)[] parameters =
        [
            ("status", filter.Status),
            ("definition", filter.Definition),
            ("version", filter.Version?.ToString(CultureInfo.InvariantCulture)),
            ("prefix", filter.Prefix),
            ("since", filter.SinceMillisecond?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)),
            ("step", filter.Step),
            ("olderThan", filter.OlderThan is { } age ? Durations.Format(age) : null),
            ("region", filter.Region),
            ("cursor", cursor),
        ];
        var query = parameters
            .Where(parameter => parameter.Value is not null)
            .Select(parameter => $"{parameter.Name}={Uri.EscapeDataString(parameter.Value!)}");
        return Call.Harmless(HttpMethod.Get, Call.WithQuery("/v1/sagas", string.Join('&', query))).Named("saga.list");
    }

    public static Call History(string id, int from) =>
        Call.Harmless(HttpMethod.Get, $"{PathOf(id)}/history?from={from}").Named("saga.history");

    public static Call Signal(string id, string name, ReadOnlyMemory<byte> value) =>
        Post($"{PathOf(id)}/signals/{Segment(name, nameof(name))}", value).Named("saga.signal");

    /// <summary>A command on the whole saga. <paramref name="action"/> is the last part of its route.</summary>
    public static Call Act(string id, string action, string? reason) =>
        Post($"{PathOf(id)}/{action}", reason is null ? default : Body([("reason", reason)], "output", default))
            .Named($"saga.{action}");

    public static Call Move(string id, int version, string reason) =>
        Post($"{PathOf(id)}/move", Body([("reason", reason)], "output", default, version)).Named("saga.move");

    /// <summary>A command on a step. <paramref name="action"/> is the last part of its route.</summary>
    public static Call ActOnStep(string id, string step, string action, string reason, ReadOnlyMemory<byte> output)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return Post(
                $"{PathOf(id)}/steps/{Segment(step, nameof(step))}/{action}",
                Body([("reason", reason)], "output", output)
            )
            .Named($"saga.{action}");
    }

    private static Call Post(string path, ReadOnlyMemory<byte> body) =>
        body.IsEmpty
            ? Call.Write(HttpMethod.Post, path)
            : Call.Write(HttpMethod.Post, path, body: body, mediaType: MediaType);

    private static string PathOf(string id) => $"/v1/sagas/{Segment(id, nameof(id))}";

    /// <summary>Dots would be taken out of the path, and the request would reach another route.</summary>
    public static string Segment(string name, string what)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, what);
        return name is "." or ".."
            ? throw new GrainDbException(
                new Failure(
                    "invalid_request",
                    Outcome.NotApplied,
                    $"The {what} is '{name}', which no URL path can contain."
                )
            )
            : UrlPath.Segment(name);
    }

    /// <summary>An object of texts, of a document unless that is empty, and of a version unless that is null.</summary>
    private static ReadOnlyMemory<byte> Body(
        ReadOnlySpan<(string Name, string Value)> texts,
        string documentName,
        ReadOnlyMemory<byte> document,
        int? version = null
    )
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            foreach (var (name, value) in texts)
                json.WriteString(name, value);
            if (version is { } number)
                json.WriteNumber("version", number);
            if (!document.IsEmpty)
            {
                json.WritePropertyName(documentName);
                json.WriteRawValue(document.Span, skipInputValidation: true);
            }

            json.WriteEndObject();
        }

        return body.WrittenMemory;
    }
}
