using System.Buffers.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Ranges;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Recovery;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Recovery;

/// <summary>Giving up the keys of a range that no replica can read, and its preview.</summary>
internal sealed class GiveUpApi(IRangeDamage damage, ApiOptions options)
{
    public async Task<IResult> GiveUpAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        var range = RangesApi.Parse(id);
        var body = await JsonBody.ReadOptionalAsync(context, RecoveryJson.Default.GiveUpBody, options.MaxRequestBytes);
        var confirm = body?.Confirm;
        RecoveryApi.CheckPlan(confirm);
        AuditMiddleware.Describe(context, confirm ?? "preview");
        using var deadline = Deadline.StartLong(context);
        var plan = confirm is null
            ? await damage.PreviewAsync(range, deadline.Token)
            : await damage.GiveUpAsync(range, confirm, deadline.Token);
        return TypedResults.Ok(
            new GiveUpView(
                plan.Plan,
                IsGivenUp: confirm is not null,
                plan.Range.Keyspace,
                plan.Range.Id.Value,
                [.. plan.Gaps.Select(View)],
                plan.Warnings
            )
        );
    }

    private static LostIntervalView View(LostGap lost) =>
        new(
            lost.Gap.Describe(),
            Base64Url.EncodeToString(lost.Gap.FirstKey),
            Base64Url.EncodeToString(lost.Gap.LastKey),
            Rfc3339.Format(lost.Gap.Oldest),
            Rfc3339.Format(lost.Gap.Newest),
            lost.Gap.Bytes,
            lost.OlderKeys
        );
}
