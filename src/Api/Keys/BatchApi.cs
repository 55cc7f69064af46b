using System.Globalization;
using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>
/// Runs many operations in one request, not atomically. The answer has status 200 and one result per operation, each
/// with the status that a single request would have.
/// </summary>
internal sealed class BatchApi(
    IKeyValueStore store,
    IEventualStore eventual,
    IEventualStates states,
    IKeyspaceDirectory directory,
    ApiOptions options,
    TimeProvider time
)
{
    private readonly BatchBinder _binder = new(directory, states, options, time);

    public async ValueTask<Failure?> PostAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        var exact = ExactValues.AreAsked(context, QueryParameters.Read(context, ExactValues.Parameter));
        KeyRequest.RefuseUnsupportedHeaders(headers);
        EntityTags.Refuse(headers);
        var idempotencyKey = IdempotencyKey.Read(context, out var notAfter);
        var timeout = KeyRequest.ReadTimeout(headers);
        var session = SessionToken.Parse(Headers.Single(headers, KeyRequest.SessionHeader));
        if (Headers.Single(headers, Consistency.Header) is not null)
            throw BadInput.Request(
                $"{Consistency.Header} is not supported on batches. "
                    + "On strong keyspaces reads are linearizable and writes quorum; on eventual ones both are quorum."
            );

        var body = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
        var operations = Check(JsonBody.Parse(body, BatchJson.Default.BatchBody));
        using var deadline = Deadline.Start(context, timeout);
        var steps = await _binder.BindAsync(operations, Caller.Of(context), deadline.Left, context.RequestAborted);
        if (idempotencyKey is not null)
            SetStamps(steps, idempotencyKey, body);
        if (idempotencyKey is { FollowsUnanswered: true })
            _binder.NoteLostKeys(operations, steps);
        var results = await new BatchRunner(
            store,
            eventual,
            states,
            steps,
            notAfter,
            deadline,
            context.RequestAborted
        ).RunAsync();
        context.RequestAborted.ThrowIfCancellationRequested();
        await WriteAsync(context, steps, results, session, exact);
        return null;
    }

    private static List<BatchOperation> Check(BatchBody body)
    {
        if (body.Ops is not { } operations)
            throw BadInput.Request("The JSON body is wrong at $: ops is missing.");
        if (operations.Count > KeyLimits.MaxBatchOperations)
            throw BadInput.Of(
                ErrorCode.RequestTooLarge,
                $"The batch has {operations.Count} operations; the limit is {KeyLimits.MaxBatchOperations}."
            );
        for (var i = 0; i < operations.Count; i++)
            BatchStep.CheckShape(operations[i], i);
        return operations!;
    }

    /// <summary>
    /// Gives each write its own key, and the hash of the whole batch, so that operations of another batch do not count
    /// as repetitions.
    /// </summary>
    private static void SetStamps(List<BatchStep> steps, SentKey key, byte[] body)
    {
        var other = IdempotencyKey.OtherFormOf(key.Text);
        for (var i = 0; i < steps.Count; i++)
        {
            if (!steps[i].IsWrite)
                continue;
            var stamp = RequestHash.Stamp(
                key with
                {
                    Text = IdempotencyKey.OfStep(key.Text, i),
                },
                "POST /v1/batch",
                i.ToString(CultureInfo.InvariantCulture),
                body
            )!;
            steps[i] = steps[i] with
            {
                Idempotency = stamp with { OtherKey = other is null ? null : IdempotencyKey.OfStep(other, i) },
            };
        }
    }

    private static async Task WriteAsync(
        HttpContext context,
        List<BatchStep> steps,
        BatchResult[] results,
        Timestamp session,
        bool exact
    )
    {
        foreach (var result in results)
            session = Timestamp.Later(session, result.Write?.Version ?? result.Read?.ReadTimestamp ?? Timestamp.Zero);
        KeyHeaders.SetServed(context.Response.Headers, servedBy: null, session);
        var repeated = results
            .Select(result => result.Write?.IsRepeated ?? result.EventualWrite?.IsRepeated)
            .Where(repeated => repeated is not null)
            .ToList();
        IdempotencyKey.SetReplay(
            context.Response.Headers,
            repeated.Count > 0 && repeated.TrueForAll(each => each is true)
        );
        context.Response.ContentType = "application/json";

        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("results"u8);
        for (var i = 0; i < results.Length; i++)
        {
            WriteResult(writer.Json, steps[i], results[i], exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
    }

    private static void WriteResult(Utf8JsonWriter writer, BatchStep step, BatchResult result, bool exact)
    {
        writer.WriteStartObject();
        if (result.Failure is { } failure)
        {
            var normal = ProblemMapper.Normalize(failure);
            writer.WriteNumber("status"u8, ErrorTable.Of(normal.Code).Status);
            ProblemMapper.WriteMembers(writer, normal);
        }
        else if (result.Write is { } written)
        {
            writer.WriteNumber(
                "status"u8,
                step.Write!.Kind == WriteKind.Put ? KeysApi.StatusOfPut(written) : StatusCodes.Status204NoContent
            );
            writer.WriteString("version"u8, written.Version.ToString());
            if (!step.IsPut)
                writer.WriteBoolean("existed"u8, written.Existed);
            if (written.IsRepeated)
                writer.WriteBoolean("replay"u8, value: true);
        }
        else if (result.EventualWrite is { } merged)
        {
            writer.WriteNumber(
                "status"u8,
                step.IsPut ? EventualKeysApi.StatusOfPut(merged) : StatusCodes.Status204NoContent
            );
            writer.WriteString("version"u8, merged.Version.ToString());
            if (!step.IsPut)
                writer.WriteBoolean("existed"u8, merged.Existed);
            if (merged.IsRepeated)
                writer.WriteBoolean("replay"u8, value: true);
            writer.WriteString("context"u8, ContextText.Format(merged.Context));
        }
        else if (result.EventualRead is var (found, content))
        {
            writer.WriteNumber("status"u8, EventualAnswers.StatusOf(content));
            EventualAnswers.WriteMembers(writer, content, found.Context, exact);
        }
        else
        {
            var read = result.Read!;
            writer.WriteNumber("status"u8, StatusCodes.Status200OK);
            writer.WriteString("version"u8, read.Version.ToString());
            JsonValues.WriteExpiry(writer, read.ExpiresAt.GetValueOrDefault());
            JsonValues.WriteLease(writer, read.LeaseDigest);
            writer.WriteString("contentType"u8, MediaType.ToServe(read.ContentType));
            JsonValues.WriteValue(writer, read.ContentType, read.Value.Span, exact);
        }

        writer.WriteEndObject();
    }
}
